using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Mvccpb;

namespace Kv.Plugin.Store;

/// <summary>Counts the present keys and the recent writes of each prefix, by reading them from a member.</summary>
/// <param name="depth">The maximum number of separators in a prefix. A separator at the start of a key does not
/// count.</param>
internal sealed class PrefixUsage(int depth, byte separator)
{
    public const int PrefixesMax = 100_000;
    public const string Others = "(others)";

    private const int PrefixBytesMax = 200;
    private const int PageBytes = 4 << 20;
    private const int PageKeysMax = 10_000;

    private static readonly ByteString Zero = ByteString.CopyFrom(0);

    private readonly Dictionary<string, Usage> _prefixes = [];

    public IReadOnlyDictionary<string, Usage> Prefixes => _prefixes;

    /// <summary>The range of revisions whose writes were counted.</summary>
    public (long First, long Last) Revisions { get; private set; }

    /// <summary>Reads the keys and their history from a member, and adds them to the counts.</summary>
    /// <param name="prefix">Only the keys that begin with this prefix are read.</param>
    /// <param name="history">The maximum number of revisions whose writes are read.</param>
    public async Task MeasureAsync(
        CallInvoker calls, string prefix, long history, Action<long> onProgress, CancellationToken cancellationToken)
    {
        var start = ByteString.CopyFromUtf8(prefix);
        var range = new RangeRequest
        {
            Key = start.IsEmpty ? Zero : start,
            RangeEnd = start.IsEmpty ? Zero : ByteString.CopyFrom([.. start.Span[..^1], (byte)(start[^1] + 1)]),
            Serializable = true,
            Limit = 16,
        };
        var watch = new WatchCreateRequest { Key = range.Key, RangeEnd = range.RangeEnd };
        (long revision, long read) = (0, 0);
        for (bool hasMore = true; hasMore;)
        {
            RangeResponse page = await new KV.KVClient(calls).RangeAsync(range, cancellationToken: cancellationToken);
            foreach (KeyValue each in page.Kvs)
                Of(each.Key.Span).AddKey(each.Key.Length + each.Value.Length);
            (revision, hasMore) = (page.Header.Revision, page.More);
            onProgress(read += page.Kvs.Count);
            if (!hasMore)
                break;
            range.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
            range.Limit = Math.Clamp(
                range.Limit * PageBytes / page.CalculateSize(), 1, Math.Min(2 * range.Limit, PageKeysMax));
        }

        for (long first = Math.Max(2, revision - history + 1); first is > 0 && first <= revision;)
        {
            (watch.StartRevision, Revisions) = (first, (first, revision));
            first = await CountWritesAsync(calls, watch, revision, cancellationToken);
            Revisions = first > revision ? default : Revisions;
        }
    }

    public Usage Of(ReadOnlySpan<byte> key)
    {
        int end = 0;
        for (int level = 0; level < depth; level++)
        {
            int from = Math.Max(end, 1);
            int next = from < key.Length ? key[from..].IndexOf(separator) : -1;
            if (next < 0)
                break;
            end = from + next + 1;
        }

        end = end == 0 && key.StartsWith(separator) ? 1 : Math.Min(end, PrefixBytesMax);
        string prefix = end == 0 ? "(no prefix)" : Encoding.UTF8.GetString(key[..end]);
        if (_prefixes.Count >= PrefixesMax && !_prefixes.ContainsKey(prefix))
            prefix = Others;
        return _prefixes.TryGetValue(prefix, out Usage? usage) ? usage : _prefixes[prefix] = new Usage();
    }

    /// <summary>Counts the writes in a range of revisions by watching them. Returns zero when the count is complete. If
    /// a compaction has removed the first revisions, returns the revision from which to start again.</summary>
    private async Task<long> CountWritesAsync(
        CallInvoker calls, WatchCreateRequest watch, long last, CancellationToken cancellationToken)
    {
        foreach (Usage usage in _prefixes.Values)
            usage.ForgetWrites();
        using var stream = new Watch.WatchClient(calls).Watch(cancellationToken: cancellationToken);
        await stream.RequestStream.WriteAsync(new WatchRequest { CreateRequest = watch }, cancellationToken);
        while (true)
        {
            // Progress is requested repeatedly, because the server ignores such requests until the watcher has caught
            // up.
            Task<bool> next = stream.ResponseStream.MoveNext(cancellationToken);
            while (await Task.WhenAny(next, Task.Delay(200, cancellationToken)) != next)
                await stream.RequestStream.WriteAsync(new WatchRequest { ProgressRequest = new() }, cancellationToken);
            if (!await next)
                throw new RpcException(new Status(StatusCode.Unavailable, "the member has ended the watch"));
            WatchResponse answer = stream.ResponseStream.Current;
            if (answer.CompactRevision > 0)
                return answer.CompactRevision + 1;
            if (answer.Canceled)
                throw new RpcException(new Status(StatusCode.Aborted, answer.CancelReason));
            foreach (Event each in answer.Events.Where(each => each.Kv.ModRevision <= last))
                Of(each.Kv.Key.Span).AddWrite(each.Kv.Key.Length + each.Kv.Value.Length);
            if (!answer.Created && (answer.Events.LastOrDefault()?.Kv.ModRevision ?? answer.Header.Revision) >= last)
                return 0;
        }
    }

    internal sealed class Usage
    {
        public long Keys { get; private set; }

        public long Bytes { get; private set; }

        public long Writes { get; private set; }

        public long WrittenBytes { get; private set; }

        public void AddKey(long bytes) => (Keys, Bytes) = (Keys + 1, Bytes + bytes);

        public void AddWrite(long bytes) => (Writes, WrittenBytes) = (Writes + 1, WrittenBytes + bytes);

        public void ForgetWrites() => (Writes, WrittenBytes) = (0, 0);
    }
}
