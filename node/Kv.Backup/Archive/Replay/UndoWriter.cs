using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Primitives;
using Kv.Store;
using Mvccpb;

namespace Kv.Backup;

/// <summary>Writes the keys of an undo, unless a client has changed them. Several writes can be under way, but the
/// cluster applies the puts in the order in which they were started.</summary>
internal sealed class UndoWriter(MemberSession cluster, UndoOptions options)
{
    public static readonly TimeSpan CallLimit = TimeSpan.FromSeconds(30);

    private static readonly string TooManyOperations = KvErrorTable.Text(KvError.TooManyOps);

    private readonly KV.KVClient _kv = new(cluster.Channel);
    private readonly List<Put> _underWay = [];
    private int _waiting;

    /// <summary>Whether a put waits for earlier ones. Each further put would then be sent in vain.</summary>
    public bool IsHeldUp => Volatile.Read(ref _waiting) > 0;

    /// <param name="then">The key at the target moment; null if it did not exist.</param>
    /// <param name="now">The key at the compared revision; null if it does not exist.</param>
    public Task<UndoAction> UndoAsync(KeyValue? then, KeyValue? now, CancellationToken token)
    {
        _underWay.RemoveAll(put => put.Outcome.IsCompletedSuccessfully);
        Task<UndoAction> outcome = RunAsync(then, now, [.. _underWay], token);
        if (then is not null)
            _underWay.Add(new Put(then.Key, outcome));
        return outcome;
    }

    private async Task<UndoAction> RunAsync(KeyValue? then, KeyValue? now, Put[] earlier, CancellationToken token)
    {
        if (then is null && !options.DeletesNew)
            return UndoAction.KeepNew;
        if (then is { Lease: not 0 and var lease } && !await IsAliveAsync(lease, token))
            return UndoAction.LeaseEnded;
        UndoAction action = then is null ? UndoAction.Delete : now is null ? UndoAction.Create : UndoAction.Update;
        if (!options.Writes)
            return action;

        ByteString key = (then ?? now)!.Key;
        long expected = now?.ModRevision ?? 0;
        try
        {
            bool isWritten = await TryWriteBehindAsync(earlier, key, then, expected, token)
                || await WriteAsync(key, then, expected, token);
            return isWritten ? action : UndoAction.Conflict;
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
            throw Explain(cluster, $"'{key.ToStringUtf8()}'", fault);
        }
    }

    public static CommandFailedException Explain(MemberSession cluster, string written, RpcException fault)
    {
        string advice = fault.Status.Detail == KvErrorTable.Text(KvError.NoSpace)
            ? "; the store or the key's prefix is above its quota, so make room and run the undo again"
            : "";
        return new CommandFailedException($"cannot write {written}: {cluster.Describe(fault)}{advice}");
    }

    /// <summary>Whether a smaller transaction could succeed.</summary>
    public static bool IsBeyondLimits(RpcException fault) =>
        IsTooLarge(fault) || fault.Status.Detail == TooManyOperations;

    private static bool IsTooLarge(RpcException fault) =>
        fault.Status.Detail == KvErrorTable.Text(KvError.RequestTooLarge)
        || fault.Status.Detail.Contains("message larger than max", StringComparison.Ordinal);

    /// <summary>Writes a key without waiting for the answers to the earlier puts, on condition that the cluster has
    /// applied them. If that fails, it waits for those puts, so that the caller can write the key by itself.</summary>
    private async Task<bool> TryWriteBehindAsync(
        Put[] earlier, ByteString key, KeyValue? wanted, long expected, CancellationToken token)
    {
        if (earlier.Length == 0)
            return false;
        TxnRequest request = BuildGuarded(key, wanted, expected);
        request.Compare.Add(earlier.Select(put => new Compare
        {
            Key = put.Key,
            Target = Compare.Types.CompareTarget.Mod,
            Result = Compare.Types.CompareResult.Greater,
            ModRevision = options.Revision,
        }));
        try
        {
            if (await TransactAsync(request, token))
                return true;
        }
        catch (RpcException fault) when (IsBeyondLimits(fault))
        {
            // The request may fit without the comparisons of the earlier keys.
        }

        Interlocked.Increment(ref _waiting);
        await Task.WhenAll(earlier.Select(put => put.Outcome));
        Interlocked.Decrement(ref _waiting);
        return false;
    }

    private static TxnRequest BuildGuarded(ByteString key, KeyValue? wanted, long expected)
    {
        var guard = new Compare { Key = key, Target = Compare.Types.CompareTarget.Mod, ModRevision = expected };
        RequestOp write = wanted is null
            ? new() { RequestDeleteRange = new DeleteRangeRequest { Key = key } }
            : new() { RequestPut = new PutRequest { Key = key, Value = wanted.Value, Lease = wanted.Lease } };
        return new TxnRequest { Compare = { guard }, Success = { write } };
    }

    private async Task<bool> TransactAsync(TxnRequest request, CancellationToken token) =>
        (await cluster.CallAsync(call => _kv.TxnAsync(request, call), CallLimit, token)).Succeeded;

    /// <param name="wanted">Null deletes the key.</param>
    /// <param name="expected">The key's last revision; 0 if it must not exist.</param>
    /// <returns>False if the key has changed.</returns>
    private async Task<bool> WriteAsync(ByteString key, KeyValue? wanted, long expected, CancellationToken token)
    {
        TxnRequest request = BuildGuarded(key, wanted, expected);
        try
        {
            return await TransactAsync(request, token);
        }
        catch (RpcException fault) when (IsTooLarge(fault))
        {
            // The value fits in a Put but not in a Txn. Write it without the comparison, and detect a concurrent write
            // by reading the key before and after.
        }

        if (((await GetAsync(key, revision: 0, token))?.ModRevision ?? 0) != expected)
            return false;

        // An interruption must not come between the write and its check.
        (long revision, bool isWritten) = await WriteUnguardedAsync(request.Success[0], CancellationToken.None);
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

    private sealed record Put(ByteString Key, Task<UndoAction> Outcome);
}
