namespace Kv.Operator.Clusters.Model;

/// <summary>One of the cluster's objects cannot be created until a user fixes a problem.</summary>
public sealed class ObstacleException(Obstacle obstacle, string message) : Exception(message)
{
    public Obstacle Obstacle { get; } = obstacle;
}
