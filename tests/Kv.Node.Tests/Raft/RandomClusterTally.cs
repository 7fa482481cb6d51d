namespace Kv.Node.Tests.Raft;

/// <summary>Counts events in a random run, so that tests can check that it exercised each case.</summary>
internal sealed class RandomClusterTally
{
    public int Crashes { get; set; }

    public int Dropped { get; set; }

    public int Restored { get; set; }

    public int Changed { get; set; }

    public int JointSeen { get; set; }
}
