namespace Kv.Operator.Api;

/// <summary>The names by which the API server knows the four custom resources.</summary>
public static class ResourceKinds
{
    public const string Version = "v1";

    /// <summary>The value of apiVersion in a manifest of any of the four kinds.</summary>
    public const string ApiVersion = $"{Names.Group}/{Version}";

    public const string Cluster = "KvCluster";
    public const string Snapshot = "KvSnapshot";
    public const string Restore = "KvRestore";
    public const string User = "KvUser";

    public const string ClusterPlural = "kvclusters";
    public const string SnapshotPlural = "kvsnapshots";
    public const string RestorePlural = "kvrestores";
    public const string UserPlural = "kvusers";
}
