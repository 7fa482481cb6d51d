using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Connections;
using Kv.Ctl.Parsing;
using Mvccpb;
using static Etcdserverpb.RangeRequest.Types;

namespace Kv.Ctl.Commands;

/// <summary>The protocol that etcd's clients use for locks and elections. Each contender writes the key NAME/LEASE,
/// and the key with the lowest creation revision wins.</summary>
internal sealed class LockQueue(ClusterClient client, string name)
{
    private readonly KeySpan _span = KeySpan.OfPrefix($"{name}/".ToBytes());

    /// <summary>Joins the queue and waits for its turn. Returns the contender's own key, or no key if that was
    /// deleted in the meantime.</summary>
    public async Task<RangeResponse> AcquireAsync(long lease, string value, CancellationToken cancellationToken)
    {
        ByteString key = $"{name}/{lease:x}".ToBytes();
        var own = new RangeRequest { Key = key };
        var join = new TxnRequest
        {
            Compare = { new Compare { Key = key, Target = Compare.Types.CompareTarget.Create, CreateRevision = 0 } },
            Success = { new RequestOp { RequestPut = new() { Key = key, Value = value.ToBytes(), Lease = lease } } },
            Failure = { new RequestOp { RequestRange = own } },
        };
        TxnResponse joined = await client.CallAsync(
            Rpc.Txn, join, new(IsRepeatable: true, TimeLimit: null), cancellationToken);
        RangeRequest ahead = First(SortOrder.Descend);
        ahead.MaxCreateRevision =
            (joined.Succeeded ? joined.Header.Revision : joined.Responses[0].ResponseRange.Kvs[0].CreateRevision) - 1;
        while (await client.GetEventuallyAsync(ahead, cancellationToken) is { Kvs: [var previous] } response)
            await WatchAsync(new(previous.Key, ByteString.Empty), response, IsPut, cancellationToken);
        return await client.GetEventuallyAsync(own, cancellationToken);
    }

    /// <summary>Reports the leader's key whenever the leader or its value changes.</summary>
    public async Task ObserveAsync(Action<RangeResponse> report, CancellationToken cancellationToken)
    {
        while (true)
        {
            RangeResponse response = await client.GetEventuallyAsync(First(SortOrder.Ascend), cancellationToken);
            KeyValue? leader = response.Kvs.FirstOrDefault();
            if (leader is not null)
                report(new RangeResponse { Header = response.Header, Kvs = { leader } });
            await WatchAsync(_span, response, OnEvent, cancellationToken);

            bool OnEvent(Event change)
            {
                leader ??= change.Kv;
                if (change.Kv.Key != leader.Key)
                    return true;
                var header = new ResponseHeader(response.Header) { Revision = change.Kv.ModRevision };
                if (IsPut(change))
                    report(new RangeResponse { Header = header, Kvs = { change.Kv } });
                return IsPut(change);
            }
        }
    }

    private static bool IsPut(Event change) => change.Type == Event.Types.EventType.Put;

    private RangeRequest First(SortOrder order) =>
        new() { Key = _span.Key, RangeEnd = _span.End, SortTarget = SortTarget.Create, SortOrder = order, Limit = 1 };

    /// <summary>Follows the events after a read. Also returns after a compaction: callers then read again.</summary>
    private async Task WatchAsync(
        KeySpan span, RangeResponse read, Func<Event, bool> continues, CancellationToken cancellationToken)
    {
        var watcher = new Watcher(
            client, new() { Key = span.Key, RangeEnd = span.End, StartRevision = read.Header.Revision + 1 });
        var last =
            await watcher.RunAsync(response => Task.FromResult(response.Events.All(continues)), cancellationToken);
        if (last is { Canceled: true, CompactRevision: 0 })
            throw new CommandException(ExitCode.Error, last.CancelReason);
    }
}
