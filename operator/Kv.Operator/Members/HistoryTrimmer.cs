using Etcdserverpb;
using Grpc.Core;
using Kv.Operator.Clusters.Model;
using Kvoperator;

namespace Kv.Operator.Members;

/// <summary>Compacts the oldest history of a store that has a NOSPACE alarm, in steps, until there is enough room. The
/// alarm is rare if the members compact by themselves, but they do not while it is set. The history stays if deleting
/// it would not clear the alarm.</summary>
internal sealed class HistoryTrimmer(GrpcMemberClient client, MemberEndpoint member, long quotaBytes)
{
    // A defragmentation leaves some free pages in the file, so the data must be smaller than the file may be.
    private const double EnoughFraction = 0.85;

    private const int StepCount = 8;

    // About how many bytes a revision takes in the database besides its key and its value.
    private const int RowOverheadBytes = 56;

    public async Task TrimAsync(CancellationToken cancellationToken)
    {
        StatusResponse status = await ReadStatusAsync(cancellationToken);
        if (status.DbSizeInUse < quotaBytes * EnoughFraction)
            return;
        double currentBytes = status.DbSizeInUse * await ReadCurrentShareAsync(cancellationToken);
        if (currentBytes >= quotaBytes * ClusterAction.Compact.RoomFraction)
            return;

        // Half of the room is freed, because writes fail again when that is used up.
        double targetBytes = Math.Min(quotaBytes * EnoughFraction, (currentBytes + quotaBytes) / 2);
        long oldest = await ReadCompactRevisionAsync(cancellationToken);
        long span = status.Header.Revision - oldest;
        for (int step = 1; step <= StepCount && status.DbSizeInUse >= targetBytes; step++)
        {
            await CompactAsync(oldest + (span * step / StepCount), cancellationToken);
            status = await ReadStatusAsync(cancellationToken);
        }
    }

    private Task<StatusResponse> ReadStatusAsync(CancellationToken cancellationToken) => client.ChangeAsync(
        member,
        "read its status",
        (invoker, options) => new Maintenance.MaintenanceClient(invoker).StatusAsync(new StatusRequest(), options),
        GrpcMemberClient.ChangeLimit,
        cancellationToken);

    /// <summary>Returns the share of the stored revisions that no compaction can delete, by their size.</summary>
    private async Task<double> ReadCurrentShareAsync(CancellationToken cancellationToken)
    {
        var whole = new PrefixesRequest { Depth = 1, Limit = 1 };
        PrefixesResponse usage = await client.ChangeAsync(
            member,
            "measure the key history",
            (invoker, options) => new StoreUsage.StoreUsageClient(invoker).PrefixesAsync(whole, options),
            GrpcMemberClient.ChangeLimit,
            cancellationToken);
        double current = usage.Prefixes.Sum(row => row.Bytes + ((double)row.Keys * RowOverheadBytes));
        double history = usage.Prefixes.Sum(row => row.HistoryBytes + ((double)row.OldRevisions * RowOverheadBytes));
        return history > 0 ? current / (current + history) : 1;
    }

    // A request for the hash of a negative revision reads no data, and its response has the compact revision.
    private async Task<long> ReadCompactRevisionAsync(CancellationToken cancellationToken)
    {
        var nothing = new HashKVRequest { Revision = -1 };
        HashKVResponse response = await client.ChangeAsync(
            member,
            "read the oldest revision",
            (invoker, options) => new Maintenance.MaintenanceClient(invoker).HashKVAsync(nothing, options),
            GrpcMemberClient.ChangeLimit,
            cancellationToken);
        return Math.Max(response.CompactRevision, 0);
    }

    /// <summary>Compacts, and waits until the member has removed the old revisions from its database.</summary>
    private async Task CompactAsync(long revision, CancellationToken cancellationToken)
    {
        var request = new CompactionRequest { Revision = revision, Physical = true };
        try
        {
            await client.ChangeAsync(
                member,
                "compact the key history",
                (invoker, options) => new KV.KVClient(invoker).CompactAsync(request, options),
                GrpcMemberClient.StoreLimit,
                cancellationToken);
        }
        catch (MemberCallException exception) when (
            exception.InnerException is RpcException { StatusCode: StatusCode.OutOfRange })
        {
            // The history is already compacted up to this revision, by an earlier step or by another client.
        }
    }
}
