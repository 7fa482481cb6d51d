using Kv.Grpc;
using static Etcdserverpb.InternalRaftRequest;

namespace Kv.Server;

/// <summary>The table of all gRPC methods and how each is treated under load. A node does not start if it serves a
/// method that has no row here.</summary>
internal static class ApiMethods
{
    private static readonly Row[] Rows =
    [
        new("KV.Range", Access.Read, Load.Counted),
        new("KV.RangeStream", Access.Read, Load.Counted),
        new("KV.Put", Access.Write, Load.Throttled),
        new("KV.DeleteRange", Access.Write, Load.Throttled),
        new("KV.Txn", Access.Write, Load.Throttled),
        new("KV.Compact", Access.Write, Load.Priority, CompactionFieldNumber),
        new("Watch.Watch", Access.Read, Load.Priority),
        new("Lease.LeaseGrant", Access.Write, Load.Throttled),
        new("Lease.LeaseRevoke", Access.Write, Load.Priority, LeaseRevokeFieldNumber),
        new("Lease.LeaseKeepAlive", Access.Write, Load.Priority),
        new("Lease.LeaseTimeToLive", Access.Read, Load.Priority),
        new("Lease.LeaseLeases", Access.Read, Load.Counted),
        new("Cluster.MemberAdd", Access.Write, Load.Priority),
        new("Cluster.MemberRemove", Access.Write, Load.Priority),
        new("Cluster.MemberUpdate", Access.Write, Load.Priority),
        new("Cluster.MemberList", Access.Read, Load.Priority),
        new("Cluster.MemberPromote", Access.Write, Load.Priority),
        new("Maintenance.Alarm", Access.Write, Load.Priority, AlarmFieldNumber),
        new("Maintenance.Status", Access.Read, Load.Priority),
        new("Maintenance.Defragment", Access.Write, Load.Priority),
        new("Maintenance.Hash", Access.Read, Load.Counted),
        new("Maintenance.HashKV", Access.Read, Load.Counted),
        new("Maintenance.Snapshot", Access.Read, Load.Counted),
        new("Maintenance.MoveLeader", Access.Write, Load.Priority),
        new("Maintenance.Downgrade", Access.Write, Load.Counted),
        new("Auth.AuthEnable", Access.Write, Load.Counted),
        new("Auth.AuthDisable", Access.Write, Load.Counted),
        new("Auth.AuthStatus", Access.Read, Load.Counted),
        new("Auth.Authenticate", Access.Write, Load.Counted),
        new("Auth.UserAdd", Access.Write, Load.Counted),
        new("Auth.UserGet", Access.Read, Load.Counted),
        new("Auth.UserList", Access.Read, Load.Counted),
        new("Auth.UserDelete", Access.Write, Load.Counted),
        new("Auth.UserChangePassword", Access.Write, Load.Counted),
        new("Auth.UserGrantRole", Access.Write, Load.Counted),
        new("Auth.UserRevokeRole", Access.Write, Load.Counted),
        new("Auth.RoleAdd", Access.Write, Load.Counted),
        new("Auth.RoleGet", Access.Read, Load.Counted),
        new("Auth.RoleList", Access.Read, Load.Counted),
        new("Auth.RoleDelete", Access.Write, Load.Counted),
        new("Auth.RoleGrantPermission", Access.Write, Load.Counted),
        new("Auth.RoleRevokePermission", Access.Write, Load.Counted),
        new("Lock.Lock", Access.Write, Load.Counted),
        new("Lock.Unlock", Access.Write, Load.Counted),
        new("Election.Campaign", Access.Write, Load.Counted),
        new("Election.Proclaim", Access.Write, Load.Counted),
        new("Election.Leader", Access.Read, Load.Counted),
        new("Election.Observe", Access.Read, Load.Counted),
        new("Election.Resign", Access.Write, Load.Counted),
        new("LogFeed.Hold", Access.Write, Load.Priority),
        new("LogFeed.Follow", Access.Read, Load.Priority),
        new("MemberState.Describe", Access.Read, Load.Priority),
        new("MemberState.SetPreferred", Access.Write, Load.Priority),
        new("MemberState.DrainClients", Access.Write, Load.Priority),
        new("StoreUsage.Prefixes", Access.Read, Load.Counted),
        new("StoreUsage.SetQuotas", Access.Write, Load.Priority),
        new("Health.Check", Access.Read, Load.Priority),
        new("Health.List", Access.Read, Load.Counted),
        new("Health.Watch", Access.Read, Load.Priority),
    ];

    // Maintenance.Status is not quick, because it reads the database file, which can wait for the disk.
    private static readonly string[] QuickMethods =
    [
        "Lease.LeaseGrant", "Lease.LeaseRevoke", "Cluster.MemberList", "Maintenance.Alarm",
        "Lock.Lock", "Lock.Unlock", "Election.Campaign", "Election.Resign",
    ];

    // Besides those of priority methods, the entries that maintain leases and the cluster's version have priority.
    private static readonly int[] PriorityEntries =
    [
        .. Rows.Where(row => row is { Load: Load.Priority, Entry: > 0 }).Select(row => row.Entry),
        LeaseCheckpointFieldNumber, ClusterVersionSetFieldNumber, ClusterMemberAttrSetFieldNumber,
        DowngradeInfoSetFieldNumber,
    ];

    private enum Access
    {
        Read,
        Write,
    }

    private enum Load
    {
        /// <summary>Counts towards --max-requests-in-flight.</summary>
        Counted,

        /// <summary>Also counts towards <see cref="Backpressure"/>. Only for writes that wait for nothing but the Raft
        /// log.</summary>
        Throttled,

        /// <summary>Never rejected, because it renews or revokes leases, diagnoses or repairs the member, or frees
        /// space. Watches have a separate limit, and dropping one makes its client read everything again. So does the
        /// log feed, which must not fall behind when the most is written.</summary>
        Priority,
    }

    /// <summary>The priority methods, for the help text.</summary>
    public static string PriorityNames =>
        string.Join(", ", Rows.Where(row => row.Load == Load.Priority).Select(row => row.Name));

    public static bool HasPriority(GrpcMethod method) => Find(method).Load == Load.Priority;

    /// <inheritdoc cref="GrpcServerOptions.BeginsQuickly"/>
    public static bool BeginsQuickly(GrpcMethod method) => QuickMethods.Contains(Find(method).Name);

    public static bool IsWrite(GrpcMethod method) => Find(method).Access == Access.Write;

    public static bool IsThrottledWrite(GrpcMethod method) =>
        Find(method) is { Access: Access.Write, Load: Load.Throttled };

    /// <param name="field">The request's field number in InternalRaftRequest.</param>
    public static bool IsPriorityEntry(int field) => PriorityEntries.Contains(field);

    private static Row Find(GrpcMethod method)
    {
        string name = $"{method.Service.Split('.')[^1]}.{method.Name}";
        return Array.Find(Rows, row => row.Name == name)
            ?? throw new InvalidOperationException($"Add a row for {name} to {nameof(ApiMethods)}.");
    }

    /// <param name="Entry">For a priority method that proposes an InternalRaftRequest, the field that it sets.</param>
    private sealed record Row(string Name, Access Access, Load Load, int Entry = 0);
}
