namespace Kv.Operator.Api;

/// <summary>The values of status.tls.client.mode and status.tls.peer.mode in a KvCluster.</summary>
public static class TlsModes
{
    public const string Plain = nameof(Plain);
    public const string PlainPreferred = nameof(PlainPreferred);
    public const string TlsPreferred = nameof(TlsPreferred);
    public const string Tls = nameof(Tls);
}
