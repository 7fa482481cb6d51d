using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Kv.Files.Pages;

/// <summary>Fast key comparison for searches. Comparing the first eight bytes as an integer decides nearly every case,
/// because revision keys differ there.</summary>
internal static class KeyOrder
{
    /// <summary>Returns the first eight bytes as an integer, or 0 for a shorter key. A zero prefix falls back to a full
    /// comparison.</summary>
    public static ulong PrefixOf(ReadOnlySpan<byte> key) =>
        key.Length >= sizeof(ulong) ? BinaryPrimitives.ReadUInt64BigEndian(key) : 0;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Compare(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> sought, ulong soughtPrefix)
    {
        if (soughtPrefix != 0 && stored.Length >= sizeof(ulong))
        {
            ulong storedPrefix = BinaryPrimitives.ReadUInt64BigEndian(stored);
            if (storedPrefix != soughtPrefix)
                return storedPrefix < soughtPrefix ? -1 : 1;
        }

        return stored.SequenceCompareTo(sought);
    }
}
