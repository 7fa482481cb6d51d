namespace Kv.Operator.Tests.RealNodes;

/// <summary>These tests delete the CRDs, so they never run beside another test.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class ClusterWideCollection
{
    public const string Name = "Cluster-wide changes";
}
