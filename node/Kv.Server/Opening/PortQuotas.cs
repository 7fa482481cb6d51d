using System.Net;
using Kv.Files;
using Kv.Grpc;
using Kv.Server.Heap;
using Kv.Server.Metrics;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Opening;

/// <summary>Divides the file descriptors among the ports, so that no port can use up the descriptors of another port,
/// of the data files or of outgoing connections. A constant that ends in Part is a divisor: 8 means an eighth.
/// </summary>
internal sealed partial class PortQuotas
{
    // Reserved for the runtime, the data files, and connections to peers, including requests forwarded to the leader.
    private const int ReservedPart = 4;
    private const int ReservedMax = 2048;
    private const int PeersPart = 8;
    private const int PeersMax = 4096;
    private const int ProbesPart = 32;
    private const int ProbesMax = 128;

    // The memory assumed per connection. An idle one takes about half of this, mostly outside the heap.
    private const int ConnectionBytes = 64 * 1024;

    // Peers and scrapers need little memory. Their budgets are sized as if the heap were a tenth as large.
    private const int OtherMemoryPart = 10;

    private const long WarningIntervalMilliseconds = 5000;

    private readonly ILogger _log;
    private readonly long _clientDescriptors;

    public PortQuotas(long descriptors, ILogger log)
    {
        _log = log;
        int peers = Share(descriptors / PeersPart, PeersMax);
        int probes = Share(descriptors / ProbesPart, ProbesMax);
        _clientDescriptors = descriptors - Share(descriptors / ReservedPart, ReservedMax) - peers - (2 * probes);
        Clients = Create("client", Share(_clientDescriptors, int.MaxValue), new ConnectionQuota(probes));
        Peers = Create("peer", peers, spare: null);
        Metrics = Create("metrics", probes, spare: null);
    }

    /// <summary>Shared by all client URLs and client HTTP URLs.</summary>
    public ConnectionQuota Clients { get; }

    public ConnectionQuota Peers { get; }

    public ConnectionQuota Metrics { get; }

    /// <summary>Raises the process's limit on descriptors as far as it may, and divides it.</summary>
    public static PortQuotas ForProcess(ILogger log)
    {
        ResourceLimits.RaiseOpenFiles();
        return HeapLimit.Fitted(new PortQuotas(ResourceLimits.OpenFiles, log), Fit);
    }

    public static void Fit(PortQuotas quotas, long memoryBytes)
    {
        long connections = Math.Min(quotas._clientDescriptors, memoryBytes / ConnectionBytes);
        quotas.Clients.CountMax = Share(connections, int.MaxValue);
        quotas.Clients.Memory.Resize(memoryBytes, freeBytes: memoryBytes);
        quotas.Peers.Memory.Resize(memoryBytes / OtherMemoryPart, freeBytes: memoryBytes);
        quotas.Metrics.Memory.Resize(memoryBytes / OtherMemoryPart, freeBytes: memoryBytes);
    }

    /// <inheritdoc cref="ConnectionQuota.CloseStalled"/>
    public void CloseStalled()
    {
        Clients.CloseStalled();
        Peers.CloseStalled();
        Metrics.CloseStalled();
    }

    public void ReportTo(ConnectionMetrics metrics) =>
        metrics.ReadFrom([("client", Clients), ("peer", Peers), ("metrics", Metrics)]);

    private static int Share(long requested, int most) => (int)Math.Clamp(requested, 1, most);

    [LoggerMessage(
        LogLevel.Warning,
        "too many connections; close unused ones, or raise the limits on open files and memory")]
    private static partial void TooMany(ILogger log, string port, string? remoteAddr, int maxConnections);

    [LoggerMessage(
        LogLevel.Warning,
        "closed a connection whose client stopped reading or sending, because other calls waited for its memory")]
    private static partial void HeldMemory(ILogger log, string port, string? remoteAddr, int stalledSeconds);

    [LoggerMessage(LogLevel.Warning, "closed a connection whose client stopped reading")]
    private static partial void Stalled(ILogger log, string port, string? remoteAddr);

    [LoggerMessage(
        LogLevel.Warning, "reset streams that their client had paused, because other calls waited for their memory")]
    private static partial void Paused(ILogger log, string port, string? remoteAddr, int stalledSeconds);

    private ConnectionQuota Create(string port, int countMax, ConnectionQuota? spare)
    {
        long quietUntil = 0;
        ConnectionQuota? quota = null;
        return quota = new ConnectionQuota(countMax) { Spare = spare, OnRefused = Warn };

        void Warn(ConnectionLimit limit, EndPoint? remote)
        {
            long now = Environment.TickCount64;

            // Only "too many connections" is throttled. A stall takes seconds to detect, so the other warnings cannot
            // flood the log.
            if (limit == ConnectionLimit.Connections && now < Volatile.Read(ref quietUntil))
                return;
            if (limit == ConnectionLimit.Connections)
                Volatile.Write(ref quietUntil, now + WarningIntervalMilliseconds);
            string? address = remote?.ToString();
            if (limit == ConnectionLimit.Connections)
                TooMany(_log, port, address, quota!.CountMax);
            else if (limit == ConnectionLimit.Memory)
                HeldMemory(_log, port, address, ConnectionQuota.StallChecks);
            else if (limit == ConnectionLimit.Paused)
                Paused(_log, port, address, ConnectionQuota.StallChecks);
            else
                Stalled(_log, port, address);
        }
    }
}
