namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>Quorum arithmetic, based on the number of voters and how many of them are healthy and caught up.</summary>
public readonly record struct Quorum(int Voters, int Healthy)
{
    public int Size => (Voters / 2) + 1;

    /// <summary>Whether enough voters are healthy to commit.</summary>
    public bool Holds => Voters > 0 && Healthy >= Size;

    public bool AreAllHealthy => Healthy == Voters;

    /// <summary>Whether one voter may be stopped temporarily. An unhealthy voter may always be stopped, and a healthy
    /// voter if the others keep the quorum. With one or two voters, a stop causes downtime but no data loss. That stop
    /// is allowed if all voters are healthy, because such clusters could otherwise never be updated.</summary>
    public bool AllowsStopOf(bool isHealthy) =>
        !isHealthy || Healthy - 1 >= Size || (Voters <= 2 && AreAllHealthy);

    /// <summary>Whether quorum survives stopping one healthy voter.</summary>
    public bool ToleratesOneStop => Healthy - 1 >= Size;

    /// <summary>Whether a voter may be removed. The current voters must be able to commit the removal, and the
    /// remaining ones must still have quorum.</summary>
    public bool AllowsRemovalOf(bool isHealthy) =>
        Voters > 1 && Holds && new Quorum(Voters - 1, Healthy - (isHealthy ? 1 : 0)).Holds;
}
