namespace Kv.Server.Corruption;

/// <summary>The errors that kv-node and etcd return when they have no hash for the requested revision.</summary>
internal static class CorruptionTexts
{
    public const string Future = "mvcc: required revision is a future revision";
    public const string Compacted = "mvcc: required revision has been compacted";
}
