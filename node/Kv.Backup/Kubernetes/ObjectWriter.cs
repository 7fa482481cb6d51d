using System.Collections.Concurrent;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Mvccpb;

namespace Kv.Backup;

/// <summary>Writes the objects of a plan, and records in each what has become of it.</summary>
/// <param name="live">Reads the present state of the cluster.</param>
/// <param name="settle">Waits until Kubernetes has reacted to the writes so far.</param>
public sealed class ObjectWriter(
    KeyReader old, KeyReader live, Func<TxnRequest, Task<TxnResponse>> transact, Func<Task> settle)
{
    /// <summary>Several API servers wait this long for each other before they serve a new CRD.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);

    private const int CallsMax = 16;
    private const int AttemptsMax = 10;
    private const string Changed = "it or its owner has changed since the plan was made; run the undo again";

    private readonly ConcurrentDictionary<LostObject, int> _attempts = [];

    public static ObjectWriter Of(KeyReader old, MemberSession cluster, CancellationToken token)
    {
        var kv = new KV.KVClient(cluster.Channel);
        return new ObjectWriter(
            old,
            KeyReader.Of(cluster, revision: 0, token),
            TransactAsync,
            () => Task.Delay(SettleTime, TimeProvider.System, token));

        async Task<TxnResponse> TransactAsync(TxnRequest request)
        {
            try
            {
                return await cluster.CallAsync(call => kv.TxnAsync(request, call), UndoWriter.CallLimit, token);
            }
            catch (RpcException fault) when (!UndoWriter.IsBeyondLimits(fault) && !token.IsCancellationRequested)
            {
                throw UndoWriter.Explain(cluster, $"'{request.Compare[0].Key.ToStringUtf8()}'", fault);
            }
        }
    }

    public async Task WriteAsync(IReadOnlyList<LostObject> plan)
    {
        // Deletions make room, so they come first. But an owner would replace its objects until it has its old state,
        // and the garbage collector would delete an older object until that has its old owners.
        ILookup<bool, LostObject> deletions = plan.Where(each => each.Fate == UndoAction.Delete)
            .ToLookup(each => each.References.Count > 0 || BelowOf(each).Any(below => below.IsPut));
        await ForEachAsync(deletions[false], DeleteAsync);
        foreach (LostObject[] batch in WriteOrder.BatchesOf(plan))
        {
            await WriteBatchAsync(batch);
            if (batch[0].Resource == Resources.Definitions)
                await settle();
        }

        await ForEachAsync(deletions[true], DeleteAsync);
        LostObject[] written = [.. plan.Where(each => each.IsPut)];
        if (written.Length > 0)
            await settle();
        await ForEachAsync(written, async lost =>
        {
            KeyValue? now = await live.GetAsync(lost.Key);
            if (now?.CreateRevision == lost.Incarnation && ObjectFields.Of(now.Value)?.IsBeingDeleted != true)
                return;
            if (lost.Expires)
                lost.Decide(UndoAction.Left);
            else
                lost.Decide(UndoAction.Vanished, "it came back, but a controller or a user has deleted it again");
        });
    }

    private static Task ForEachAsync<T>(IEnumerable<T> items, Func<T, Task> call) => Parallel.ForEachAsync(
        items, new ParallelOptions { MaxDegreeOfParallelism = CallsMax }, async (item, _) => await call(item));

    private static Compare IsAt(ByteString key, long revision) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Mod, ModRevision = revision };

    private static Compare StillExists(LostObject lost) =>
        new() { Key = lost.Key, Target = Compare.Types.CompareTarget.Create, CreateRevision = lost.Incarnation };

    // Whether an object was to be written, but is missing.
    private static bool IsMissed(LostObject lost) =>
        lost is { Fate: UndoAction.Conflict, CanOwn: false } or { IsReplaced: true, Incarnation: 0 };

    /// <summary>Returns what the garbage collector would delete after the present object.</summary>
    private static HashSet<LostObject> BelowOf(LostObject lost)
    {
        HashSet<LostObject> found = [];
        for (var open = new Stack<LostObject>([lost]); open.TryPop(out LostObject? owner);)
        {
            foreach (LostObject dependent in owner.Dependents.Where(found.Add))
                open.Push(dependent);
        }

        return found;
    }

    private async Task DeleteAsync(LostObject lost)
    {
        if (BelowOf(lost).FirstOrDefault(each => each.Fate == UndoAction.Conflict) is { } kept)
        {
            lost.Decide(UndoAction.Conflict, $"it owns {kept.Kind}/{kept.Name}, which has changed since the plan");
            return;
        }

        var deletion = new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = lost.Key } };
        while (!(await transact(new() { Compare = { IsAt(lost.Key, lost.Compared.Revision) }, Success = { deletion } }))
            .Succeeded)
        {
            KeyValue? now = await live.GetAsync(lost.Key);
            if (now is null)
                break;
            if (!TryFollow(lost, now))
            {
                lost.Decide(UndoAction.Conflict, Changed);
                return;
            }
        }

        lost.WasDeleted();
    }

    /// <summary>Accepts a newer version of the compared object, if only its status has changed.</summary>
    private bool TryFollow(LostObject lost, KeyValue now)
    {
        if (now.ModRevision == lost.Compared.Revision
            || ObjectFields.IntentOf(now.Value, lost.HasStatus) != lost.Compared.Intent
            || _attempts.AddOrUpdate(lost, 1, (_, count) => count + 1) > AttemptsMax)
        {
            return false;
        }

        lost.Compared = lost.Compared with { Revision = now.ModRevision };
        return true;
    }

    // A transaction that fails is halved, until the object that it fails for is alone.
    private async Task WriteBatchAsync(LostObject[] batch)
    {
        foreach (LostObject lost in batch.Where(each => each.IsPut))
        {
            if (WriteOrder.NeedsOf(lost).FirstOrDefault(IsMissed) is { } need)
                lost.Decide(UndoAction.Conflict, $"it needs {need.Kind}/{need.Name}, which was not written");
            else if (lost is { IsReplaced: true, Uid: not null })
                await DeleteAsync(lost); // the garbage collector must see that the new object ends
        }

        batch = [.. batch.Where(each => each.IsPut)];
        if (batch.Length == 0 || await TryWriteAsync(batch) is not { } obstacle)
            return;
        if (batch is not [var single])
        {
            await WriteBatchAsync(batch[..(batch.Length / 2)]);
            await WriteBatchAsync(batch[(batch.Length / 2)..]);
            return;
        }

        KeyValue? now = await live.GetAsync(single.Key);
        bool isAutomatic = single.Incarnation == 0 && Resources.IsInEveryNamespace(single.Resource, single.Name);
        if (now is not null && TryFollow(single, now))
        {
            await WriteBatchAsync(batch);
        }
        else if (now is not null && isAutomatic)
        {
            single.IsReplaced = true;
            single.Decide(UndoAction.Present);
        }
        else
        {
            single.Decide(UndoAction.Conflict, obstacle);
        }
    }

    /// <returns>Why nothing was written; null after a success.</returns>
    private async Task<string?> TryWriteAsync(LostObject[] batch)
    {
        var request = new TxnRequest();
        foreach (LostObject lost in batch)
        {
            ByteString value = (await old.GetAsync(lost.Key))!.Value;
            if (lost is { HasStatus: true, Incarnation: > 0 } && await live.GetAsync(lost.Key) is { } now)
                value = ObjectStatus.Keep(value, now.Value);
            else if (lost.Resource == Resources.CronJobs)
                value = ObjectStatus.OfRun(value, TimeProvider.System.GetUtcNow());
            request.Compare.Add(IsAt(lost.Key, lost.Compared.Revision));
            request.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = lost.Key, Value = value } });
        }

        request.Compare.Add(batch.SelectMany(WriteOrder.NeedsOf).Except(batch)
            .Where(each => each.Incarnation > 0).Select(StillExists));
        TxnResponse response;
        try
        {
            response = await transact(request);
        }
        catch (RpcException fault) when (UndoWriter.IsBeyondLimits(fault))
        {
            return $"the cluster refuses it: {fault.Status.Detail}";
        }

        if (!response.Succeeded)
            return Changed;
        foreach (LostObject lost in batch)
            lost.WasWritten(response.Header.Revision);

        // Kubernetes expects one object per revision. A client that resumes its watch of a resource at a shared
        // revision would miss the other objects, so each of them gets a revision of its own.
        IEnumerable<RequestOp> sharing = batch.Zip(request.Success).GroupBy(each => each.First.Resource)
            .SelectMany(same => same.Skip(1), (_, each) => each.Second);
        await ForEachAsync(sharing, put => transact(
            new TxnRequest { Compare = { IsAt(put.RequestPut.Key, response.Header.Revision) }, Success = { put } }));
        return null;
    }
}
