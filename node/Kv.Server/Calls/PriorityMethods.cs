using System.Collections.Frozen;
using Kv.Grpc;

namespace Kv.Server.Calls;

/// <summary>The methods that are exempt from load shedding: those that renew or revoke leases, diagnose or repair the
/// member, or free space. Watches are exempt too: they stay open for days, their buffers have a separate limit, and
/// dropping one makes its client read everything again.</summary>
internal static class PriorityMethods
{
    private static readonly FrozenSet<string> Paths = new[]
    {
        "/etcdserverpb.Lease/LeaseKeepAlive",
        "/etcdserverpb.Lease/LeaseRevoke",
        "/etcdserverpb.Lease/LeaseTimeToLive",
        "/etcdserverpb.Watch/Watch",
        "/etcdserverpb.KV/Compact",
        "/etcdserverpb.Cluster/MemberList",
        "/etcdserverpb.Cluster/MemberAdd",
        "/etcdserverpb.Cluster/MemberRemove",
        "/etcdserverpb.Cluster/MemberUpdate",
        "/etcdserverpb.Cluster/MemberPromote",
        "/etcdserverpb.Maintenance/Status",
        "/etcdserverpb.Maintenance/Alarm",
        "/etcdserverpb.Maintenance/Defragment",
        "/etcdserverpb.Maintenance/MoveLeader",
        "/grpc.health.v1.Health/Check",
        "/grpc.health.v1.Health/Watch",
    }.ToFrozenSet(StringComparer.Ordinal);

    public static bool IsPriority(GrpcMethod method) => Paths.Contains(method.Path);
}
