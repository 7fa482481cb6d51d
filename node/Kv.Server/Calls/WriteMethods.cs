using System.Collections.Frozen;
using Kv.Grpc;

namespace Kv.Server.Calls;

/// <summary>The write methods: their calls wait only for the Raft log.</summary>
internal static class WriteMethods
{
    private static readonly FrozenSet<string> Paths = new[]
    {
        "/etcdserverpb.KV/Put",
        "/etcdserverpb.KV/DeleteRange",
        "/etcdserverpb.KV/Txn",
        "/etcdserverpb.Lease/LeaseGrant",
    }.ToFrozenSet(StringComparer.Ordinal);

    public static bool IsWrite(GrpcMethod method) => Paths.Contains(method.Path);
}
