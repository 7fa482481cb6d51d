using Kv.Operator.Api;
using static Kv.Plugin.Fields.FieldPaths;

namespace Kv.Plugin.Fields;

/// <summary>The paths of the fields that sum up a KvCluster's status. An earlier operator writes neither.</summary>
internal static class OverviewField
{
    public static readonly string Attention = PathOf(nameof(KvClusterStatus.Attention));
    public static readonly string RestorableUntil = PathOf(nameof(KvClusterStatus.RestorableUntil));
}
