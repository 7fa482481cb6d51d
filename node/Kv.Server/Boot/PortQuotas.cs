using System.Net;
using Kv.Grpc;
using Kv.Server.Metrics;
using Kv.Storage;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Boot;

/// <summary>Divides the file descriptors among the ports, so that no port can take those of another, or those that
/// files and outgoing connections need. Each constant named Part is a divisor of the limit on descriptors.</summary>
internal sealed partial class PortQuotas
{
    // The runtime, the data files, and connections to peers, including requests forwarded to the leader.
    private const int ReservedPart = 4;
    private const int ReservedMax = 2048;
    private const int PeersPart = 8;
    private const int PeersMax = 4096;
    private const int ProbesPart = 32;
    private const int ProbesMax = 128;

    // An idle connection takes about half of this, mostly outside the heap.
    private const int ConnectionBytes = 64 * 1024;

    // Divisors of the heap's limit. Peers and scrapers need few HTTP/2 streams.
    private const int ClientMemoryPart = 3;
    private const int OtherMemoryPart = 32;

    private const long WarningIntervalMilliseconds = 5000;

    private readonly ILogger _log;

    public PortQuotas(long descriptors, long memoryBytes, ILogger log)
    {
        _log = log;
        int peers = Share(descriptors / PeersPart, PeersMax);
        int probes = Share(descriptors / ProbesPart, ProbesMax);
        long left = descriptors - Share(descriptors / ReservedPart, ReservedMax) - peers - (2 * probes);
        int clients = Share(Math.Min(left, memoryBytes / ConnectionBytes), int.MaxValue);
        Clients = Create("client", clients, memoryBytes / ClientMemoryPart, new ConnectionQuota(probes));
        Peers = Create("peer", peers, memoryBytes / OtherMemoryPart, spare: null);
        Metrics = Create("metrics", probes, memoryBytes / OtherMemoryPart, spare: null);
    }

    /// <summary>Shared by all client URLs and client HTTP URLs.</summary>
    public ConnectionQuota Clients { get; }

    public ConnectionQuota Peers { get; }

    public ConnectionQuota Metrics { get; }

    /// <summary>Raises the process's limit on descriptors as far as it may, and divides it.</summary>
    public static PortQuotas ForProcess(ILogger log)
    {
        ResourceLimits.RaiseOpenFiles();
        return new PortQuotas(ResourceLimits.OpenFiles, MemoryLimits.MemoryBytes, log);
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
        "closed the connection that held the most memory; its client opens too many streams or does not read them")]
    private static partial void TooLarge(ILogger log, string port, string? remoteAddr, long maxConnectionMemoryBytes);

    [LoggerMessage(LogLevel.Warning, "closed a connection whose client stopped reading")]
    private static partial void Stalled(ILogger log, string port, string? remoteAddr);

    private ConnectionQuota Create(string port, int countMax, long bytesMax, ConnectionQuota? spare)
    {
        long[] quietUntil = new long[Enum.GetValues<ConnectionLimit>().Length];
        return new ConnectionQuota(countMax, bytesMax) { Spare = spare, OnRefused = Warn };

        void Warn(ConnectionLimit limit, EndPoint? remote)
        {
            long now = Environment.TickCount64;
            if (now < Volatile.Read(ref quietUntil[(int)limit]))
                return;
            Volatile.Write(ref quietUntil[(int)limit], now + WarningIntervalMilliseconds);
            string? address = remote?.ToString();
            if (limit == ConnectionLimit.Connections)
                TooMany(_log, port, address, countMax);
            else if (limit == ConnectionLimit.Memory)
                TooLarge(_log, port, address, bytesMax);
            else
                Stalled(_log, port, address);
        }
    }
}
