using System.Buffers;
using System.Runtime.InteropServices;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Log;
using Kv.Raft;
using Kvoperator;

namespace Kv.Replication;

/// <summary>Cuts a member's applied entries and their time marks into batches for one archiver. It reads the WAL's
/// files, so the write path does no work for it. Not thread-safe.</summary>
public sealed class LogFeedCursor(IDisk disk, MemberFiles files, ulong first, TimeMarks marks)
{
    /// <summary>A batch ends with the entry that exceeds this. Most then stay out of the large object heap.</summary>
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
            PackedEntries.Write(_packed, type, term, data);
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
