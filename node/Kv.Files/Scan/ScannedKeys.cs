using System.Buffers;
using System.Buffers.Binary;
using System.Collections;

namespace Kv.Files.Scan;

/// <summary>Finds the rows whose key appears again in a later row. The keys are split into partitions by their hash,
/// so that only one partition has to fit in memory.</summary>
public sealed class ScannedKeys(ScanLog log, int partitionCount)
{
    private const int EntryBytes = sizeof(ulong) + sizeof(int);
    private const int BlockBytes = 1024 * EntryBytes;

    private readonly Partition[] _partitions = [.. Enumerable.Range(0, partitionCount).Select(_ => new Partition())];

    /// <summary>Call it in the order of the rows.</summary>
    public void Add(int row, ulong keyHash)
    {
        Partition partition = _partitions[(keyHash >> 32) % (uint)_partitions.Length];
        Span<byte> entry = partition.Newest.GetSpan(EntryBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(entry, keyHash);
        BinaryPrimitives.WriteInt32LittleEndian(entry[sizeof(ulong)..], row);
        partition.Newest.Advance(EntryBytes);
        if (partition.Newest.WrittenCount < BlockBytes)
            return;
        partition.Blocks.Add(log.Append(partition.Newest.WrittenSpan));
        partition.Newest.ResetWrittenCount();
    }

    /// <summary>Sets each row's bit to whether a later row has its key. Only the rows from <paramref name="start"/>
    /// and before <paramref name="end"/> can replace another.</summary>
    public void MarkReplaced(BitArray replaced, int start, int end)
    {
        // The room for uneven partitions keeps the set from doubling.
        var later = new HashSet<ulong>(Math.Max(0, end - start) / _partitions.Length / 16 * 17);
        byte[] buffer = new byte[BlockBytes];
        foreach (Partition partition in _partitions)
        {
            later.Clear();
            MarkBackwards(partition.Newest.WrittenSpan);
            for (int block = partition.Blocks.Count - 1; block >= 0; block--)
                MarkBackwards(log.Read(partition.Blocks[block], buffer).Span);
        }

        void MarkBackwards(ReadOnlySpan<byte> entries)
        {
            for (int at = entries.Length - EntryBytes; at >= 0; at -= EntryBytes)
            {
                ulong key = BinaryPrimitives.ReadUInt64LittleEndian(entries[at..]);
                int row = BinaryPrimitives.ReadInt32LittleEndian(entries[(at + sizeof(ulong))..]);
                replaced[row] = row >= start && row < end ? !later.Add(key) : later.Contains(key);
            }
        }
    }

    private sealed class Partition
    {
        public List<ScanRecord> Blocks { get; } = [];

        public ArrayBufferWriter<byte> Newest { get; } = new(BlockBytes);
    }
}
