using Kv.Grpc;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Store;
using Kv.Store.Watching;

namespace Kv.Server.Boot;

/// <summary>Divides the memory among the calls, the Raft log, the database's batches and the watches. Each constant
/// named Part is a divisor of the heap's limit.</summary>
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
    private const int WatchPart = 16;
    private const int StagedEventsPart = 32;

    // A lease takes about 200 bytes, and a watcher about 700. Each kind may fill about a third of the heap.
    private const int BytesPerLease = 512;
    private const int BytesPerWatcher = 2048;

    // Applied entries stay in memory on an idle member, so they are limited on large machines too.
    private const long AppliedBytesMax = 48 << 20;
    private const long SlowMemberBytesMax = 256 << 20;

    // The response to a write or a transaction is built in memory. The second share is for all that are being built.
    private const int AnswerPart = 8;
    private const int BuiltResponsesPart = 6;

    private const int CallsLeast = 5000;
    private const int LargeRequestsMin = 16;

    /// <summary>The heap's limit: three quarters of the container's memory limit, or else the machine's memory. It is
    /// read once, because the runtime's own limit is raised afterwards.</summary>
    public static long MemoryBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The maximum size of the response to a write.</summary>
    public static long AnswerBytesMax => MemoryBytes / AnswerPart;

    public static long BuiltResponseBytesMax => MemoryBytes / BuiltResponsesPart;

    public static long LeasesMax => MemoryBytes / BytesPerLease;

    public static CallBudget ToBudget(RequestLimits limits, long memoryBytes) =>
        new(ToLimits(limits, memoryBytes), GrpcErrors.ToStatus(KvError.Overloaded));

    public static CallLimits ToLimits(RequestLimits limits, long memoryBytes)
    {
        long calls = Math.Clamp(memoryBytes / CallsPart / CallBytes, CallsLeast, int.MaxValue);
        long bytesLeast = (long)limits.MessageBytesMax * LargeRequestsMin;
        long bytes = limits.BytesInFlightMax ?? Math.Max(memoryBytes / BytesPart, bytesLeast);
        return new CallLimits(
            limits.RequestsInFlightMax ?? (int)calls, bytes, limits.ConnectionBytesInFlightMax ?? (bytes / 2));
    }

    public static RaftOptions Fit(RaftOptions options, long memoryBytes) => options with
    {
        UncommittedBytesMax = Math.Min(options.UncommittedBytesMax, memoryBytes / LogPart),
        InflightBytesMax = Math.Min(options.InflightBytesMax, memoryBytes / BytesPart),
        HeldBytesMax = Math.Min(options.HeldBytesMax, memoryBytes / BytesPart),
    };

    public static ReplicaOptions Fit(ReplicaOptions options, long memoryBytes) => options with
    {
        CatchUpBytesMax = Math.Min(AppliedBytesMax, memoryBytes / SnapshotPart),
        SlowMemberBytesMax = Math.Min(SlowMemberBytesMax, memoryBytes / SlowMemberPart),
        LogBytesMax = memoryBytes / LogPart,
    };

    public static CheckpointOptions Fit(CheckpointOptions options, long memoryBytes) =>
        options with { BytesMax = Math.Min(AppliedBytesMax, memoryBytes / SnapshotPart) };

    public static BackendOptions Fit(BackendOptions options, long memoryBytes) => options with
    {
        BatchBytesMax = Math.Min(BatchBytesMax, memoryBytes / BatchPart),
        PendingBytesMax = Math.Min(BatchBytesMax, memoryBytes / BatchPart),
    };

    public static WatchLimits Fit(WatchLimits limits, long memoryBytes) => limits with
    {
        TotalPendingBytesMax = Math.Min(limits.TotalPendingBytesMax, memoryBytes / WatchPart),
        PublishedBytesMax = Math.Min(limits.PublishedBytesMax, memoryBytes / BatchPart),
        StagedBytesMax = Math.Min(limits.StagedBytesMax, memoryBytes / StagedEventsPart),
        WatchersMax = memoryBytes / BytesPerWatcher,
    };
}
