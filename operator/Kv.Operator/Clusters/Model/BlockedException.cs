namespace Kv.Operator.Clusters.Model;

/// <summary>One of the cluster's objects cannot be created until a user fixes a problem.</summary>
public sealed class BlockedException(BlockReason reason, string message) : Exception(message)
{
    public BlockReason BlockReason { get; } = reason;
}
