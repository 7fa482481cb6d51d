using Kv.Grpc;
using Kv.Memory;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Store;
using Kv.Store.Watching;

namespace Kv.Server.Heap;

/// <summary>Derives the limits on calls, the Raft log, the database's batches and the watch hub from the heap's limit.
/// Each constant named Part is a divisor of that. The parts for clients are in <see cref="MemoryBudget"/>.</summary>
internal static class MemoryLimits
{
    // A call uses about 10 KiB for its stream, its proposal, and two pipes with one block each.
    private const int CallBytes = 16 * 1024;

    // Per-call overhead may use half of the memory, and request payloads a twelfth. Each payload is held twice: in the
    // connection's buffer until the response is sent, and in the Raft log. The leader's log holds those of all members.
    private const int CallsPart = 2;
    private const int BytesPart = 12;

    // The Raft log in memory: the entries in progress, and those kept for catching up.
    private const int LogPart = 3;
    private const int SnapshotPart = 24;
    private const int SlowMemberPart = 6;

    // Three batches can wait for the database file, and a commit copies two of them twice outside the heap.
    private const int BatchPart = 64;
    private const long BatchBytesMax = 8 << 20;

    private const int StagedEventsPart = 32;

    // A lease takes about 200 bytes, and a watcher about 700. Each kind may fill about a third of the heap.
    private const int BytesPerLease = 512;
    private const int BytesPerWatcher = 2048;

    // Applied entries stay in memory on an idle member, so they are limited on large machines too.
    private const long AppliedBytesMax = 48 << 20;
    private const long SlowMemberBytesMax = 256 << 20;

    // The references of one response to a deletion or a transaction.
    private const int AnswerPart = 8;

    // A large machine gains nothing from longer queues.
    private const long UncommittedBytesMax = 1L << 30;
    private const long QueueBytesMax = 64 << 20;

    private const int AuthPart = 16;
    private const int CallsLeast = 5000;
    private const int LargeRequestsMin = 16;

    public static long LeasesMax(long memoryBytes) => memoryBytes / BytesPerLease;

    /// <summary>A member holds users and roles up to three times: parsed, encoded, and as intervals of keys.</summary>
    public static long AuthBytesMax(long memoryBytes) => memoryBytes / AuthPart;

    public static CallLimits ToLimits(RequestLimits limits, long memoryBytes)
    {
        long calls = Math.Clamp(memoryBytes / CallsPart / CallBytes, CallsLeast, int.MaxValue);
        long bytesLeast = (long)limits.MessageBytesMax * LargeRequestsMin;
        long bytes = limits.BytesInFlightMax ?? Math.Max(memoryBytes / BytesPart, bytesLeast);
        return new CallLimits(
            limits.RequestsInFlightMax ?? (int)calls, bytes, limits.ConnectionBytesInFlightMax ?? (bytes / 2));
    }

    public static void Fit(RaftOptions options, long memoryBytes)
    {
        options.UncommittedBytesMax = Math.Min(UncommittedBytesMax, memoryBytes / LogPart);
        options.InflightBytesMax = options.HeldBytesMax = Math.Min(QueueBytesMax, memoryBytes / BytesPart);
    }

    public static void Fit(ReplicaOptions options, long memoryBytes)
    {
        options.CatchUpBytesMax = Math.Min(AppliedBytesMax, memoryBytes / SnapshotPart);
        options.SlowMemberBytesMax = Math.Min(SlowMemberBytesMax, memoryBytes / SlowMemberPart);
        options.LogBytesMax = memoryBytes / LogPart;
    }

    public static void Fit(CheckpointOptions options, long memoryBytes) =>
        options.BytesMax = Math.Min(AppliedBytesMax, memoryBytes / SnapshotPart);

    public static void Fit(BackendOptions options, long memoryBytes) =>
        options.BatchBytesMax = options.PendingBytesMax = Math.Min(BatchBytesMax, memoryBytes / BatchPart);

    public static void Fit(MvccStore store, long memoryBytes) => store.AnswerBytesMax = memoryBytes / AnswerPart;

    public static void Fit(WatchLimits limits, long memoryBytes)
    {
        limits.PublishedBytesMax = Math.Min(QueueBytesMax, memoryBytes / BatchPart);
        limits.StagedBytesMax = Math.Min(QueueBytesMax / 2, memoryBytes / StagedEventsPart);
        limits.WatchersMax = memoryBytes / BytesPerWatcher;
    }
}
