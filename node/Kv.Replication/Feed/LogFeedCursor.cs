using System.Buffers;
using System.Runtime.InteropServices;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Log;
using Kv.Raft;
using Kv.Store;
using Kvoperator;

namespace Kv.Replication;

/// <summary>Splits a member's applied entries and their time marks into batches for one archiver. Not
/// thread-safe.</summary>
/// <remarks>The archiver calls <c>LogFeed.Follow</c> with the first index that it wants, and <c>LogFeedGrpcService</c>
/// creates one cursor for the stream. The member first tries a linearizable read, and each batch says whether it
/// succeeded. A member without a quorum still sends its log, because it may have the cluster's last writes. At the pace
/// of <see cref="LogFeedPace"/>, the cursor then reads the WAL files up to the applied index, so the write path does no
/// work for the feed. Login tokens are blanked. Entries have no timestamps, so batches also carry
/// <see cref="TimeMarks"/>, which are kept only in memory. Batches are sent even if they are empty, so the archiver can
/// treat silence as a failure.
/// <para>The member stores nothing about the stream. After a crash or a timeout, the archiver opens a new stream on any
/// member, and <see cref="LogHolds"/> keeps the entries available until then. If the WAL lacks the next entry, the last
/// batch has <c>IsMissing</c> set, and the archiver tries the other members.</para></remarks>
public sealed class LogFeedCursor(IDisk disk, MemberFiles files, ulong first, TimeMarks marks)
{
    /// <summary>A batch ends with the entry that reaches this size, which keeps most batches off the large object
    /// heap.</summary>
    public const int BatchBytes = 48 * 1024;

    private const int MarksMax = 512;

    private readonly LogTail _tail = new(disk, files.Log, first);
    private ArrayBufferWriter<byte> _packed = new();
    private long _markedUntil;

    /// <summary>Whether the last batch had everything up to the applied entry that it was given.</summary>
    public bool IsCaughtUp { get; private set; } = true;

    /// <summary>The batch is valid until the next call.</summary>
    public LogBatch Read(EntryId applied)
    {
        if (_packed.Capacity > 4 * BatchBytes && IsCaughtUp)
            _packed = new ArrayBufferWriter<byte>();
        _packed.ResetWrittenCount();
        bool isThere = _tail.TryRead(applied.Index, applied.Term, (type, term, data) =>
        {
            PackedEntries.Write(_packed, type, term, type == (int)EntryType.Normal ? ArchivedRules.Mark(data) : data);
            return _packed.WrittenCount < BatchBytes;
        });
        LoginEntry.Blank(MemoryMarshal.AsMemory(_packed.WrittenMemory).Span);
        var batch = new LogBatch
        {
            Entries = UnsafeByteOperations.UnsafeWrap(_packed.WrittenMemory),
            Applied = applied.Index,
            IsMissing = !isThere,
        };
        IReadOnlyList<TimeMark> due = marks.After(_markedUntil, Math.Min(_tail.Next - 1, applied.Index), MarksMax);
        batch.Marks.AddRange(due.Select(TimeMarks.ToMessage));
        _markedUntil = due.Count > 0 ? due[^1].Time : _markedUntil;
        IsCaughtUp = _tail.Next > applied.Index && due.Count < MarksMax;
        return batch;
    }
}
