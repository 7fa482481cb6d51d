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

/// <summary>Compares a prefix in a replayed store with a running cluster, and writes the old values back.</summary>
public sealed class PrefixUndo(MvccStore old, MemberSession cluster, UndoOptions options)
{
    private const int PageKeys = 128;
    private const int PageBytes = 4 << 20;
    private const int WritesMax = 16;

    private static readonly TimeSpan CallLimit = TimeSpan.FromSeconds(30);

    private readonly KV.KVClient _kv = new(cluster.Channel);

    /// <param name="report">Gets each key that differs, in order.</param>
    public async Task RunAsync(Action<UndoAction, ByteString> report, CancellationToken cancellationToken)
    {
        Queue<(Task<UndoAction> Outcome, ByteString Key)> running = new();
        try
        {
            await foreach ((KeyValue? then, KeyValue? now) in CompareAsync(cancellationToken))
            {
                running.Enqueue((UndoAsync(then, now, cancellationToken), (then ?? now)!.Key));
                await ReportAsync(WritesMax - 1);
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

    private async IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> CompareAsync(
        [EnumeratorCancellation] CancellationToken token)
    {
        await using IAsyncEnumerator<KeyValue> past =
            ReadAsync(request => Task.FromResult(ReadOld(request))).GetAsyncEnumerator(token);
        await using IAsyncEnumerator<KeyValue> live = ReadAsync(request =>
        {
            request.Revision = options.Revision;
            return cluster.CallAsync(call => _kv.RangeAsync(request, call), CallLimit, token);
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

    private async Task<UndoAction> UndoAsync(KeyValue? then, KeyValue? now, CancellationToken token)
    {
        if (then is null && !options.DeletesNew)
            return UndoAction.KeepNew;
        if (then is { Lease: not 0 and var lease } && !await IsAliveAsync(lease, token))
            return UndoAction.LeaseEnded;
        UndoAction action = then is null ? UndoAction.Delete : now is null ? UndoAction.Create : UndoAction.Update;
        if (!options.Writes)
            return action;

        ByteString key = (then ?? now)!.Key;
        try
        {
            return await WriteAsync(key, then, now?.ModRevision ?? 0, token) ? action : UndoAction.Conflict;
        }
        catch (RpcException fault) when (fault.StatusCode == StatusCode.NotFound)
        {
            return UndoAction.LeaseEnded;
        }
        catch (RpcException fault) when (IsTooLarge(fault))
        {
            return UndoAction.TooLarge;
        }
        catch (RpcException fault) when (!token.IsCancellationRequested)
        {
            string advice = fault.Status.Detail == KvErrorTable.Text(KvError.NoSpace)
                ? "; the store or the key's prefix is above its quota, so make room and run the undo again"
                : "";
            throw new CommandFailedException(
                $"cannot write '{key.ToStringUtf8()}': {cluster.Describe(fault)}{advice}");
        }
    }

    private static bool IsTooLarge(RpcException fault) =>
        fault.Status.Detail == KvErrorTable.Text(KvError.RequestTooLarge)
        || fault.Status.Detail.Contains("message larger than max", StringComparison.Ordinal);

    /// <param name="wanted">Null deletes the key.</param>
    /// <param name="expected">The key's last revision; 0 if it must not exist.</param>
    /// <returns>False if the key has changed.</returns>
    private async Task<bool> WriteAsync(ByteString key, KeyValue? wanted, long expected, CancellationToken token)
    {
        var guard = new Compare { Key = key, Target = Compare.Types.CompareTarget.Mod, ModRevision = expected };
        RequestOp write = wanted is null
            ? new() { RequestDeleteRange = new DeleteRangeRequest { Key = key } }
            : new() { RequestPut = new PutRequest { Key = key, Value = wanted.Value, Lease = wanted.Lease } };
        var request = new TxnRequest { Compare = { guard }, Success = { write } };
        try
        {
            return (await cluster.CallAsync(call => _kv.TxnAsync(request, call), CallLimit, token)).Succeeded;
        }
        catch (RpcException fault) when (IsTooLarge(fault))
        {
            // The value fits in a Put but not in a Txn. Write it without the comparison, and detect a concurrent write
            // by reading the key before and after.
        }

        if (((await GetAsync(key, revision: 0, token))?.ModRevision ?? 0) != expected)
            return false;

        // An interruption must not come between the write and its check.
        (long revision, bool isWritten) = await WriteUnguardedAsync(write, CancellationToken.None);
        try
        {
            KeyValue? replaced = isWritten ? await GetAsync(key, revision - 1, CancellationToken.None) : null;
            if ((replaced?.ModRevision ?? 0) == expected)
                return true;

            // Another client wrote between the read and our write. Restore its write, unless the key has changed again.
            if (isWritten)
                await WriteAsync(key, replaced, wanted is null ? 0 : revision, CancellationToken.None);
            return false;
        }
        catch (RpcException fault)
        {
            throw new CommandFailedException(
                $"'{key.ToStringUtf8()}' was written, perhaps over another client's write; check its value at revision "
                + $"{revision - 1}: {cluster.Describe(fault)}");
        }
    }

    private async Task<(long Revision, bool IsWritten)> WriteUnguardedAsync(RequestOp write, CancellationToken token)
    {
        if (write.RequestPut is { } put)
            return ((await cluster.CallAsync(call => _kv.PutAsync(put, call), CallLimit, token)).Header.Revision, true);
        DeleteRangeResponse deleted =
            await cluster.CallAsync(call => _kv.DeleteRangeAsync(write.RequestDeleteRange, call), CallLimit, token);
        return (deleted.Header.Revision, deleted.Deleted > 0);
    }

    private async Task<KeyValue?> GetAsync(ByteString key, long revision, CancellationToken token) =>
        (await cluster.CallAsync(
            call => _kv.RangeAsync(new() { Key = key, Revision = revision }, call), CallLimit, token))
        .Kvs.FirstOrDefault();

    private async Task<bool> IsAliveAsync(long lease, CancellationToken token)
    {
        var request = new LeaseTimeToLiveRequest { ID = lease };
        LeaseTimeToLiveResponse answer = await cluster.CallAsync(
            call => new Lease.LeaseClient(cluster.Channel).LeaseTimeToLiveAsync(request, call), CallLimit, token);
        return answer.TTL >= 0;
    }
}
