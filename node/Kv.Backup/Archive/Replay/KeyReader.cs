using Etcdserverpb;
using Google.Protobuf;
using Kv.Primitives;
using Kv.Store;
using Mvccpb;

namespace Kv.Backup;

/// <summary>Reads the keys of a replayed store or of a running cluster, in pages of a limited size.</summary>
public sealed class KeyReader(Func<RangeRequest, Task<RangeResponse>> read)
{
    private const int PageKeys = 128;
    private const int PageNames = 4096;
    private const int PageBytes = 4 << 20;

    public static KeyReader Of(MvccStore store) => new(request => Task.FromResult(Read(store, request)));

    /// <param name="revision">0 for the present state.</param>
    public static KeyReader Of(MemberSession cluster, long revision, CancellationToken token)
    {
        var kv = new KV.KVClient(cluster.Channel);
        return new KeyReader(request =>
        {
            request.Revision = revision;
            return cluster.CallAsync(call => kv.RangeAsync(request, call), UndoWriter.CallLimit, token);
        });
    }

    public async Task<KeyValue?> GetAsync(ByteString key) => (await read(new() { Key = key })).Kvs.FirstOrDefault();

    public async IAsyncEnumerable<KeyValue> ListAsync(ByteString prefix, bool keysOnly = false)
    {
        byte[] end = [.. prefix.Span.TrimEnd((byte)0xff)];
        if (end.Length > 0)
            end[^1]++;
        ByteString first = prefix.IsEmpty ? ByteString.CopyFrom(0) : prefix;
        ByteString last = end.Length == 0 ? ByteString.CopyFrom(0) : ByteString.CopyFrom(end);
        int keysMax = keysOnly ? PageNames : PageKeys;
        for ((bool hasMore, long limit) = (true, 2); hasMore;)
        {
            RangeResponse page = await read(new() { Key = first, RangeEnd = last, Limit = limit, KeysOnly = keysOnly });
            limit = Math.Clamp(limit * PageBytes / (page.CalculateSize() + 1), 1, Math.Min(keysMax, limit * 4));
            foreach (KeyValue found in page.Kvs)
                yield return found;
            hasMore = page.More;
            first = hasMore ? ByteString.CopyFrom([.. page.Kvs[^1].Key, 0]) : first;
        }
    }

    private static RangeResponse Read(MvccStore store, RangeRequest request)
    {
        using RangeReply reply = store.Range(request.ToByteArray(), default);
        if (reply.Error != KvError.None)
            throw new CommandFailedException($"cannot read the restored keys: {KvErrorTable.Text(reply.Error)}");
        var page = new RangeResponse { More = reply.More };
        for (int at = 0; at < reply.KeyCount; at++)
            page.Kvs.Add(KeyValue.Parser.ParseFrom(reply.KeyValue(at)));
        return page;
    }
}
