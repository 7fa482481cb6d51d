using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Differential;

/// <summary>The etcd that is the model, and a member of mixed clusters. It is 3.5, unless
/// <c>KV_DIFFERENTIAL_ETCD</c> names a folder with the <c>etcd</c> and <c>etcdutl</c> of another version.</summary>
internal static class ReferenceEtcd
{
    private const string Variable = "KV_DIFFERENTIAL_ETCD";

    public static readonly EtcdRelease Release = Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } folder
        ? new EtcdRelease($"in {folder}", Path.GetFullPath(folder))
        : EtcdRelease.V35;

    public static NodeProgram Program => new($"etcd {Release}", Release.Etcd);

    /// <summary>Whether a range with <c>keys_only</c> may lack the leases, as in etcd 3.7.</summary>
    public static bool MayOmitLeases => Release != EtcdRelease.V35;
}
