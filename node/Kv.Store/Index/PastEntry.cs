using System.Runtime.InteropServices;

namespace Kv.Store;

/// <summary>One old revision of a key, packed into 24 bytes.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal struct PastEntry(RowId row, bool isDelete, int valueBytes)
{
    public readonly long Main = row.Main;
    public readonly int Sub = row.Sub;
    public readonly uint Checksum = row.Checksum;
    public readonly int ValueBytes = valueBytes;

    // A tombstone stores the complement of its place, so the sign tells it from a put.
    private int _place = isDelete ? ~0 : 0;

    public readonly RowId Row => new(Main, Sub, Checksum);

    public readonly RowSummary Summary => new(Row, IsDelete);

    public readonly bool IsDelete => _place < 0;

    /// <summary>The position of this revision in its generation. <see cref="ShortPast"/> explains it.</summary>
    public int Place
    {
        readonly get => _place < 0 ? ~_place : _place;
        set => _place = _place < 0 ? ~value : value;
    }

    public static PastEntry Of(in KeySlot slot) => new(slot.Row, !slot.IsLive, slot.IsLive ? slot.ValueBytes : 0);
}
