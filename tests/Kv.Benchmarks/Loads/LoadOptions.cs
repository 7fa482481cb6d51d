using Grpc.Core;

namespace Kv.Benchmarks.Loads;

/// <summary>Workload options. A run ends when it reaches Total requests or Duration, whichever comes first.</summary>
public sealed record LoadOptions
{
    public required IReadOnlyList<string> Endpoints { get; init; }

    public required int Connections { get; init; }

    /// <summary>The number of concurrent requests across all connections.</summary>
    public required int Clients { get; init; }

    public required int KeyBytes { get; init; }

    public required int ValueBytes { get; init; }

    /// <summary>Each value is smaller than ValueBytes by a random number of bytes up to this.</summary>
    public int ValueSpread { get; init; }

    /// <summary>The number of transactions after which all history is compacted; 0 means never.</summary>
    public int CompactEvery { get; init; }

    /// <summary>How many different keys there are.</summary>
    public required int Keys { get; init; }

    public required bool Sequential { get; init; }

    public bool HasOwnPrefixes { get; init; }

    public required long Total { get; init; }

    public required TimeSpan Duration { get; init; }

    /// <summary>The initial part of the duration, in which requests are sent but not measured.</summary>
    public TimeSpan Warmup { get; init; }

    /// <summary>Requests per second; 0 means unlimited.</summary>
    public required double Rate { get; init; }

    public required int Seed { get; init; }

    /// <summary>The server's process ID, for reporting CPU and memory use. 0 if the server is remote.</summary>
    public required int Process { get; init; }

    /// <summary>Whether reads may be answered without asking the leader.</summary>
    public bool Serializable { get; init; }

    /// <summary>The number of keys per range, or of operations per transaction.</summary>
    public int Span { get; init; } = 1;

    public int ReadPercent { get; init; }

    /// <summary>The number of watchers, or of leases in the lease workload.</summary>
    public int Watchers { get; init; }

    public KeyCertificatePair? Identity { get; init; }

    /// <summary>If set, the run ends early when this task completes.</summary>
    public Task? Interruption { get; init; }
}
