using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Mvccpb;

namespace Kv.Backup;

/// <summary>Writes the objects of a <see cref="NamespacePlan"/>, and records in each what has become of it.</summary>
/// <param name="live">Reads the present state of the cluster.</param>
/// <param name="settle">Waits until Kubernetes has reacted to the writes so far.</param>
public sealed class NamespaceWriter(
    KeyReader old, KeyReader live, Func<TxnRequest, Task<TxnResponse>> transact, Func<Task> settle)
{
    /// <summary>Several API servers wait this long for each other before they serve a new CRD.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);

    private const int CallsMax = 16;

    public static NamespaceWriter Of(KeyReader old, MemberSession cluster, CancellationToken token)
    {
        var kv = new KV.KVClient(cluster.Channel);
        return new NamespaceWriter(
            old,
            KeyReader.Of(cluster, revision: 0, token),
            request => cluster.CallAsync(call => kv.TxnAsync(request, call), UndoWriter.CallLimit, token),
            () => Task.Delay(SettleTime, TimeProvider.System, token));
    }

    public async Task WriteAsync(NamespacePlan plan)
    {
        foreach (LostObject[] batch in WriteOrder.BatchesOf(plan.Objects))
        {
            await WriteAsync(batch);
            if (batch[0].Resource == Resources.Definitions)
                await settle();
        }

        LostObject[] written = [.. plan.Objects.Where(each => each.Fate == ObjectFate.Create)];
        if (written.Length > 0)
            await settle();
        await ForEachAsync(written, async lost =>
        {
            KeyValue? now = await live.GetAsync(lost.Key);
            if (now?.CreateRevision == lost.Incarnation && ObjectFields.Of(now.Value)?.IsBeingDeleted != true)
                return;
            if (lost.Expires)
                lost.Decide(ObjectFate.Left);
            else
                lost.Decide(ObjectFate.Vanished, "it came back, but a controller or a user has deleted it again");
        });
    }

    private static Task ForEachAsync<T>(IEnumerable<T> items, Func<T, Task> call) => Parallel.ForEachAsync(
        items, new ParallelOptions { MaxDegreeOfParallelism = CallsMax }, async (item, _) => await call(item));

    private static Compare IsAt(ByteString key, long revision) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Mod, ModRevision = revision };

    private static Compare StillExists(LostObject lost) =>
        new() { Key = lost.Key, Target = Compare.Types.CompareTarget.Create, CreateRevision = lost.Incarnation };

    // Whether an object was to be written, but was not.
    private static bool IsMissed(LostObject lost) =>
        lost is { Fate: ObjectFate.Conflict } or { IsReplaced: true, Incarnation: 0 };

    // A transaction that fails is halved, until the object that it fails for is alone.
    private async Task WriteAsync(LostObject[] batch)
    {
        foreach (LostObject lost in batch)
        {
            if (WriteOrder.NeedsOf(lost).FirstOrDefault(IsMissed) is { } need)
                lost.Decide(ObjectFate.Conflict, $"it needs {need.Kind}/{need.Name}, which was not written");
        }

        batch = [.. batch.Where(each => each.Fate == ObjectFate.Create)];
        if (batch.Length == 0 || await TryWriteAsync(batch) is not { } obstacle)
            return;
        if (batch is [var single])
        {
            bool isExpected = Resources.IsInEveryNamespace(single.Resource, single.Name)
                && await live.GetAsync(single.Key) is not null;
            single.IsReplaced = isExpected;
            single.Decide(isExpected ? ObjectFate.Present : ObjectFate.Conflict, isExpected ? null : obstacle);
            return;
        }

        await WriteAsync(batch[..(batch.Length / 2)]);
        await WriteAsync(batch[(batch.Length / 2)..]);
    }

    /// <returns>Why nothing was written; null after a success.</returns>
    private async Task<string?> TryWriteAsync(LostObject[] batch)
    {
        var request = new TxnRequest();
        foreach (LostObject lost in batch)
        {
            KeyValue stored = (await old.GetAsync(lost.Key))!;
            request.Compare.Add(IsAt(lost.Key, revision: 0));
            request.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = lost.Key, Value = stored.Value } });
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
            return "its name was taken or its owner deleted since the plan was made; run the undo again";
        foreach (LostObject lost in batch)
            lost.Incarnation = response.Header.Revision;

        // Kubernetes expects one object per revision. A client that resumes its watch of a resource at a shared
        // revision would miss the other objects, so each of them gets a revision of its own.
        IEnumerable<RequestOp> sharing = batch.Zip(request.Success).GroupBy(each => each.First.Resource)
            .SelectMany(same => same.Skip(1), (_, each) => each.Second);
        await ForEachAsync(sharing, put => transact(
            new TxnRequest { Compare = { IsAt(put.RequestPut.Key, response.Header.Revision) }, Success = { put } }));
        return null;
    }
}
