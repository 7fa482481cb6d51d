using Etcdserverpb;
using Grpc.Core;

namespace Kv.Backup;

/// <summary>Asks a member for the hash of its keys. A current member answers from memory. etcd and earlier releases
/// walk their whole database and show no progress, so the call waits while the member responds to other calls, up to a
/// limit that grows with the database.</summary>
internal static class MemberHash
{
    /// <summary>A seventh of what a walk of an aged database reaches on a cloud's ordinary disk.</summary>
    private const long BytesPerSecondMin = 2 << 20;

    private static readonly TimeSpan LimitMin = TimeSpan.FromMinutes(5);

    /// <param name="call">Its deadline is ignored.</param>
    /// <param name="silenceLimit">How long the member may take to show that it still runs.</param>
    /// <exception cref="RpcException">The member refuses, stops responding, or exceeds the limit.</exception>
    public static async Task<HashKVResponse> AskAsync(
        Maintenance.MaintenanceClient member, long revision, long dbBytes, TimeSpan silenceLimit, CallOptions call)
    {
        call = call.WithHeaders([.. call.Headers ?? [], new(HashHeaders.SkipFileCheck, "true")]);
        TimeSpan limit = LimitMin + TimeSpan.FromSeconds(dbBytes / BytesPerSecondMin);
        using AsyncUnaryCall<HashKVResponse> hashing =
            member.HashKVAsync(new HashKVRequest { Revision = revision }, Within(call, limit));
        Task answered = hashing.ResponseAsync;
        while (true)
        {
            await answered.WaitAsync(silenceLimit / 4).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (answered.IsCompleted)
                return await hashing;
            try
            {
                WorkWatch.Note(WorkUnit.Request);
                await member.StatusAsync(new StatusRequest(), Within(call, silenceLimit));
            }
            catch (RpcException refused) when (answered.IsCompleted || !ClusterAccess.IsTimeout(refused))
            {
                // A refusal, such as that of an expired token, also shows that the member runs.
            }
        }
    }

    private static CallOptions Within(CallOptions call, TimeSpan limit) =>
        call.WithDeadline(TimeProvider.System.GetUtcNow().UtcDateTime + limit);
}
