using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Benchmarks.Measurements;

namespace Kv.Benchmarks.Loads;

/// <summary>Workloads for the KV service.</summary>
public sealed class KvLoads(LoadOptions options, Connections connections)
{
    private static readonly Method<byte[], byte[]> Put = Connections.Method("KV", "Put");
    private static readonly Method<byte[], byte[]> Range = Connections.Method("KV", "Range");
    private static readonly Method<byte[], byte[]> Txn = Connections.Method("KV", "Txn");
    private static readonly Method<byte[], byte[]> Compact = Connections.Method("KV", "Compact");

    private readonly KeySpace _keys = new(options);
    private long _bytes;
    private long _transactions;

    public Task<RunResult> PutAsync() => new LoadRun(options).RunAsync("put", PutOneAsync);

    /// <summary>Reads single keys or ranges. The keys must have been written beforehand.</summary>
    public async Task<RunResult> RangeAsync()
    {
        RunResult result = await new LoadRun(options).RunAsync("range", RangeOneAsync);
        return result with { Items = options.Span > 1 ? result.Latencies.Count * options.Span : null };
    }

    /// <summary>Sends transactions with Span puts each.</summary>
    public async Task<RunResult> TxnAsync()
    {
        RunResult result = await new LoadRun(options).RunAsync("txn", TxnOneAsync);
        return result with { Items = result.Latencies.Count * options.Span };
    }

    public Task<RunResult> MixedAsync() => new LoadRun(options).RunAsync("mixed", MixedOneAsync);

    public static byte[] PutMessage(KeySpace keys, long key, ByteString? value = null) =>
        new PutRequest { Key = keys.Key(key), Value = value ?? keys.Value }.ToByteArray();

    public static byte[] RangeMessage(LoadOptions options, KeySpace keys, long key) => new RangeRequest
    {
        Key = keys.Key(key),
        RangeEnd = options.Span > 1 ? KeySpace.All.End : ByteString.Empty,
        Limit = options.Span > 1 ? options.Span : 0,
        Serializable = options.Serializable,
    }.ToByteArray();

    private Task<byte[]> PutOneAsync(int client, Random random) =>
        CallAsync(Put, client, PutMessage(_keys, _keys.Next(random), _keys.NextValue(random)));

    private Task<byte[]> RangeOneAsync(int client, Random random)
    {
        // A multi-key range starts early enough to contain Span keys.
        long key = options.Span > 1 ? random.Next(Math.Max(1, options.Keys - options.Span)) : _keys.Next(random);
        return CallAsync(Range, client, RangeMessage(options, _keys, key));
    }

    private async Task TxnOneAsync(int client, Random random)
    {
        var txn = new TxnRequest();
        for (int index = 0; index < options.Span; index++)
        {
            // Keys within a transaction must be distinct, so each has a different remainder.
            long key = options.Sequential
                ? _keys.Next(random)
                : (random.Next(options.Keys / options.Span) * options.Span) + index;
            var put = new PutRequest { Key = _keys.Key(key % options.Keys), Value = _keys.NextValue(random) };
            txn.Success.Add(new RequestOp { RequestPut = put });
        }

        byte[] answer = await CallAsync(Txn, client, txn.ToByteArray());
        if (options.CompactEvery == 0 || Interlocked.Increment(ref _transactions) % options.CompactEvery != 0)
            return;
        long revision = TxnResponse.Parser.ParseFrom(answer).Header.Revision;
        await CallAsync(Compact, client, new CompactionRequest { Revision = revision, Physical = true }.ToByteArray());
    }

    private Task<byte[]> MixedOneAsync(int client, Random random) =>
        random.Next(100) < options.ReadPercent ? RangeOneAsync(client, random) : PutOneAsync(client, random);

    private async Task<byte[]> CallAsync(Method<byte[], byte[]> method, int client, byte[] message)
    {
        using AsyncUnaryCall<byte[]> call = connections.Of(client).AsyncUnaryCall(method, null, default, message);
        byte[] answer = await call.ResponseAsync;
        Interlocked.Add(ref _bytes, answer.Length);
        return answer;
    }
}
