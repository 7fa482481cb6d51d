using System.Runtime.CompilerServices;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Primitives;
using Kv.Store;
using Mvccpb;

namespace Kv.Backup;

/// <summary>What an undo does with a key, or why it leaves it alone.</summary>
public enum UndoAction
{
    Create,
    Update,
    Delete,

    /// <summary>The key did not exist at the target moment, and --delete-new was not given.</summary>
    KeepNew,

    /// <summary>The key had a lease that has ended. Without the lease it would stay forever.</summary>
    LeaseEnded,

    /// <summary>The key has changed since the revision that was compared.</summary>
    Conflict,

    /// <summary>The cluster rejects the old value as too large, for example because its request limit was
    /// lowered.</summary>
    TooLarge,
}

/// <summary>The options of <c>archive undo</c>.</summary>
/// <param name="Revision">The revision of the cluster to compare with. Keys that have changed since are not written.
/// </param>
public sealed record UndoOptions(ByteString Prefix, long Revision)
{
    public Func<ByteString, bool> IsWanted { get; init; } = _ => true;

    public bool DeletesNew { get; init; }

    /// <summary>If false, the changes are only listed.</summary>
    public bool Writes { get; init; }
}

/// <summary>Compares a prefix in a replayed store with a running cluster, and writes the old values back in the order
/// in which the keys were created. A key often refers to an older one, and a client such as Kubernetes' garbage
/// collector deletes it if it sees it first.</summary>
public sealed class PrefixUndo(MvccStore old, MemberSession cluster, UndoOptions options)
{
    private const int PageKeys = 128;
    private const int PageBytes = 4 << 20;
    private const int WritesMax = 16;

    private readonly KV.KVClient _kv = new(cluster.Channel);

    /// <param name="report">Gets each key that differs. A listing is in the order of the keys.</param>
    public async Task RunAsync(Action<UndoAction, ByteString> report, CancellationToken cancellationToken)
    {
        var writer = new UndoWriter(cluster, options);
        Queue<(Task<UndoAction> Outcome, ByteString Key)> running = new();
        IAsyncEnumerable<(KeyValue?, KeyValue?)> changes = CompareAsync(cancellationToken);
        try
        {
            await foreach ((KeyValue? then, KeyValue? now) in options.Writes ? InOrderAsync(changes) : changes)
            {
                running.Enqueue((writer.UndoAsync(then, now, cancellationToken), (then ?? now)!.Key));
                await ReportAsync(writer.IsHeldUp ? 0 : WritesMax - 1);
            }

            await ReportAsync(0);
        }
        catch (RpcException fault) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CommandFailedException(fault.StatusCode == StatusCode.OutOfRange
                ? $"the cluster cannot be read at revision {options.Revision} ({fault.Status.Detail}); list the "
                    + "changes again"
                : cluster.Describe(fault));
        }
        finally
        {
            // Writes that were under way when another one failed must be reported too.
            await Task.WhenAll(running.Select(Task (each) => each.Outcome))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var (done, key) in running.Where(each => each.Outcome.IsCompletedSuccessfully))
                report(await done, key);
        }

        async Task ReportAsync(int leaving)
        {
            while (running.Count > leaving && running.Dequeue() is var (outcome, key))
                report(await outcome, key);
        }
    }

    /// <summary>Returns the keys that did not exist first, because their deletion makes room, and then the others, the
    /// oldest first. It holds no values meanwhile, because they may not fit in memory.</summary>
    private async IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> InOrderAsync(
        IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> changes)
    {
        List<(long Created, ByteString Key, long? Modified)> puts = [];
        await foreach ((KeyValue? then, KeyValue? now) in changes)
        {
            if (then is null)
                yield return (then, now);
            else
                puts.Add((then.CreateRevision, then.Key, now?.ModRevision));
        }

        foreach ((_, ByteString key, long? modified) in puts.OrderBy(each => each.Created))
        {
            KeyValue? now = modified is { } revision ? new() { Key = key, ModRevision = revision } : null;
            yield return (ReadOld(new() { Key = key }).Kvs[0], now);
        }
    }

    private async IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> CompareAsync(
        [EnumeratorCancellation] CancellationToken token)
    {
        await using IAsyncEnumerator<KeyValue> past =
            ReadAsync(request => Task.FromResult(ReadOld(request))).GetAsyncEnumerator(token);
        await using IAsyncEnumerator<KeyValue> live = ReadAsync(request =>
        {
            request.Revision = options.Revision;
            return cluster.CallAsync(call => _kv.RangeAsync(request, call), UndoWriter.CallLimit, token);
        }).GetAsyncEnumerator(token);
        (bool hasPast, bool hasLive) = (await past.MoveNextAsync(), await live.MoveNextAsync());
        while (hasPast || hasLive)
        {
            int order = !hasLive ? -1 : !hasPast ? 1 : past.Current.Key.Span.SequenceCompareTo(live.Current.Key.Span);
            (KeyValue? then, KeyValue? now) = (order <= 0 ? past.Current : null, order >= 0 ? live.Current : null);
            if (then?.Value != now?.Value || then?.Lease != now?.Lease)
                yield return (then, now);
            hasPast = order <= 0 ? await past.MoveNextAsync() : hasPast;
            hasLive = order >= 0 ? await live.MoveNextAsync() : hasLive;
        }
    }

    private async IAsyncEnumerable<KeyValue> ReadAsync(Func<RangeRequest, Task<RangeResponse>> read)
    {
        byte[] end = [.. options.Prefix.Span.TrimEnd((byte)0xff)];
        if (end.Length > 0)
            end[^1]++;
        ByteString first = options.Prefix.IsEmpty ? ByteString.CopyFrom(0) : options.Prefix;
        ByteString last = end.Length == 0 ? ByteString.CopyFrom(0) : ByteString.CopyFrom(end);
        for ((bool hasMore, long limit) = (true, 2); hasMore;)
        {
            RangeResponse page = await read(new RangeRequest { Key = first, RangeEnd = last, Limit = limit });
            limit = Math.Clamp(limit * PageBytes / (page.CalculateSize() + 1), 1, Math.Min(PageKeys, limit * 4));
            foreach (KeyValue found in page.Kvs.Where(each => options.IsWanted(each.Key)))
                yield return found;
            hasMore = page.More;
            first = hasMore ? ByteString.CopyFrom([.. page.Kvs[^1].Key, 0]) : first;
        }
    }

    private RangeResponse ReadOld(RangeRequest request)
    {
        using RangeReply reply = old.Range(request.ToByteArray(), default);
        if (reply.Error != KvError.None)
            throw new CommandFailedException($"cannot read the restored keys: {KvErrorTable.Text(reply.Error)}");
        var page = new RangeResponse { More = reply.More };
        for (int at = 0; at < reply.KeyCount; at++)
            page.Kvs.Add(KeyValue.Parser.ParseFrom(reply.KeyValue(at)));
        return page;
    }
}
