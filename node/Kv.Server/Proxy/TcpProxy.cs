using System.Buffers;
using System.Net.Sockets;
using Kv.Peers.Outbound;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Proxy;

/// <summary>Forwards each TCP connection to one endpoint without looking at its bytes, so TLS passes through. An
/// unreachable endpoint is avoided until a health check connects to it again.</summary>
internal sealed class TcpProxy(IReadOnlyList<ProxyTarget> targets, TimeSpan retryDelay, Random random, ILogger log)
{
    private const int BufferBytes = 32 * 1024;

    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    private long _turn;

    /// <summary>Runs until the process ends.</summary>
    public async Task RunAsync(Socket listener) => await await Task.WhenAny(AcceptAsync(listener), CheckAsync());

    private async Task AcceptAsync(Socket listener)
    {
        while (true)
        {
            try
            {
                _ = ServeAsync(await listener.AcceptAsync(), NextOrder());
            }
            catch (SocketException fault)
            {
                ProxyLog.FailedToAccept(log, fault.Message); // for example, too many open files
                await Task.Delay(AcceptPause);
            }
        }
    }

    // The lowest priority comes first. Within it, weighted targets are drawn at random (the largest u^(1/weight) wins
    // in proportion to its weight) and the others take turns. Inactive targets are the last resort.
    private ProxyTarget[] NextOrder()
    {
        long turn = _turn++;
        return
        [
            .. targets.GroupBy(target => (!target.IsActive, target.Record.Priority))
                .OrderBy(equal => equal.Key)
                .SelectMany(equal => Rotate([.. equal]).OrderByDescending(Draw)),
        ];

        IEnumerable<ProxyTarget> Rotate(ProxyTarget[] equal) =>
            equal.Select((_, index) => equal[(turn + index) % equal.Length]);

        double Draw(ProxyTarget target) =>
            target.Record.Weight == 0 ? 0 : Math.Pow(random.NextDouble(), 1.0 / target.Record.Weight);
    }

    private async Task ServeAsync(Socket accepted, ProxyTarget[] order)
    {
        await using var client = new NetworkStream(accepted, ownsSocket: true);
        foreach (ProxyTarget target in order)
        {
            await using NetworkStream? member = await TryConnectAsync(target, isCheck: false);
            if (member is null)
                continue;

            // As in etcd, the end of either direction closes both connections.
            await Task.WhenAny(CopyAsync(client, member), CopyAsync(member, client));
            return;
        }
    }

    private static async Task CopyAsync(NetworkStream from, NetworkStream to)
    {
        await Task.Yield(); // a busy connection must not hold up the accept loop or the other direction
        try
        {
            PeerHttp.ConfigureTcp(to.Socket);
            for (int length = -1; length != 0;)
            {
                _ = await from.ReadAsync(Memory<byte>.Empty); // an idle connection holds no buffer
                using IMemoryOwner<byte> buffer = MemoryPool<byte>.Shared.Rent(BufferBytes);
                length = await from.ReadAsync(buffer.Memory);
                await to.WriteAsync(buffer.Memory[..length]);
            }
        }
        catch (Exception fault) when (fault is IOException or SocketException or ObjectDisposedException)
        {
            // One side closed its connection.
        }
    }

    private async Task CheckAsync()
    {
        using var timer = new PeriodicTimer(retryDelay);
        while (await timer.WaitForNextTickAsync())
        {
            await Task.WhenAll(targets.Where(target => !target.IsActive).Select(async target =>
                (await TryConnectAsync(target, isCheck: true))?.Dispose()));
        }
    }

    private async Task<NetworkStream?> TryConnectAsync(ProxyTarget target, bool isCheck)
    {
        try
        {
            NetworkStream stream = await target.ConnectAsync();
            if (target.SetActive(true))
                ProxyLog.Activated(log, target.Address);
            return stream;
        }
        catch (IOException fault)
        {
            if (target.SetActive(false))
                ProxyLog.Deactivated(log, target.Address, retryDelay, fault.Message);
            else if (isCheck)
                ProxyLog.StaysInactive(log, target.Address, retryDelay, fault.Message);
            return null;
        }
    }
}
