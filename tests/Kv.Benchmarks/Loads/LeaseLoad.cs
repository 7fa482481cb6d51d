using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Benchmarks.Measurements;

namespace Kv.Benchmarks.Loads;

/// <summary>A lease keep-alive workload. Each client renews leases on its own stream.</summary>
public sealed class LeaseLoad(LoadOptions options, Connections connections)
{
    private const long TtlSeconds = 600;

    private static readonly Method<byte[], byte[]> Grant = Connections.Method("Lease", "LeaseGrant");
    private static readonly Method<byte[], byte[]> KeepAlive =
        Connections.Method("Lease", "LeaseKeepAlive", MethodType.DuplexStreaming);

    public async Task<RunResult> RunAsync()
    {
        AsyncDuplexStreamingCall<byte[], byte[]>[] streams =
        [
            .. Enumerable.Range(0, options.Clients)
                .Select(client => connections.Of(client).AsyncDuplexStreamingCall(KeepAlive, null, default)),
        ];
        long[] leases = await GrantAllAsync();
        try
        {
            return await new LoadRun(options).RunAsync(
                "lease-keepalive",
                (client, random) => KeepAliveAsync(streams[client], leases[random.Next(leases.Length)]));
        }
        finally
        {
            foreach (AsyncDuplexStreamingCall<byte[], byte[]> stream in streams)
                stream.Dispose();
        }
    }

    /// <summary>Opens and cancels a stream for each renewal, as KeepAliveOnce of etcd's client does.</summary>
    public async Task<RunResult> RunOnceAsync()
    {
        long[] leases = await GrantAllAsync();
        return await new LoadRun(options).RunAsync("lease-once", async (client, random) =>
        {
            using AsyncDuplexStreamingCall<byte[], byte[]> stream =
                connections.Of(client).AsyncDuplexStreamingCall(KeepAlive, null, default);
            await KeepAliveAsync(stream, leases[random.Next(leases.Length)]);
        });
    }

    private Task<long[]> GrantAllAsync() =>
        Task.WhenAll(Enumerable.Range(0, Math.Max(1, options.Watchers)).Select(GrantAsync));

    private async Task<long> GrantAsync(int client)
    {
        byte[] request = new LeaseGrantRequest { TTL = TtlSeconds }.ToByteArray();
        using AsyncUnaryCall<byte[]> call = connections.Of(client).AsyncUnaryCall(Grant, null, default, request);
        return LeaseGrantResponse.Parser.ParseFrom(await call.ResponseAsync).ID;
    }

    private static async Task KeepAliveAsync(AsyncDuplexStreamingCall<byte[], byte[]> stream, long lease)
    {
        await stream.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = lease }.ToByteArray());
        if (!await stream.ResponseStream.MoveNext(CancellationToken.None))
            throw new RpcException(new Status(StatusCode.Unavailable, "The stream of keepalives ended."));
        if (LeaseKeepAliveResponse.Parser.ParseFrom(stream.ResponseStream.Current).TTL <= 0)
            throw new RpcException(new Status(StatusCode.NotFound, "The lease was not renewed."));
    }
}
