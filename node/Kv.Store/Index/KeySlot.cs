using System.Runtime.InteropServices;

namespace Kv.Store;

/// <summary>A key's latest revision, and the location of its older revisions if it has any.
/// <para>A tombstone has no create revision, version or lease. It uses those fields for the put that it deleted, so
/// that a deletion adds nothing to the index:
/// <code>
/// Created   | 0 | tombstone's main - put's main: 41 bits | put's sub: 22 bits     |
/// ~Version  | 0 | put's main - create revision: 35 bits  | put's version: 28 bits |
/// Lease     | 0                                         | put's checksum: 32 bits |
/// </code></para></summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal struct KeySlot
{
    public const int NoPast = -1;

    /// <summary>The version of a tombstone that holds no put.</summary>
    public const long DeletedVersion = -1;

    private const int SubBits = 22;
    private const int VersionBits = 28;

    public long Main;
    public long Created;

    /// <summary>The key's version at this revision. It is negative for a tombstone.</summary>
    public long Version;

    /// <summary>The lease of a live key. Reading it from the row makes keys-only lists ten times slower.</summary>
    public long Lease;
    public int Sub;

    /// <summary>Index in the <see cref="PastTable"/>, or <see cref="NoPast"/>.</summary>
    public int Past;

    /// <summary>The length of the value. A tombstone has that of the put that it holds, or 0.</summary>
    public int ValueBytes;

    /// <summary>See <see cref="RowId.Checksum"/>.</summary>
    public uint Checksum;

    public readonly bool IsLive => Version >= 0;

    /// <summary>Whether the key has old revisions or a tombstone, which a compaction might drop.</summary>
    public readonly bool HasPast => Past != NoPast || !IsLive;

    /// <summary>Whether this is a tombstone that holds the put that it deleted.</summary>
    public readonly bool HoldsPut => Version < DeletedVersion;

    public readonly RowId Row => new(Main, Sub, Checksum);

    public readonly RowSummary Summary => new(Row, IsDelete: !IsLive);

    public readonly KeyState State => new(Row, Created, Version);

    /// <summary>The put that this tombstone holds. It is newer than all revisions in <see cref="Past"/>.</summary>
    public readonly KeySlot HeldPut
    {
        get
        {
            long main = Main - (Created >> SubBits);
            return new KeySlot
            {
                Main = main,
                Sub = (int)(Created & ((1 << SubBits) - 1)),
                Created = main - (~Version >> VersionBits),
                Version = ~Version & ((1 << VersionBits) - 1),
                Past = Past,
                ValueBytes = ValueBytes,
                Checksum = (uint)Lease,
            };
        }
    }

    public static KeySlot OfPut(KeyState state, int valueBytes, long lease) => new()
    {
        Main = state.Row.Main,
        Sub = state.Row.Sub,
        Checksum = state.Row.Checksum,
        Created = state.Created,
        Version = state.Version,
        ValueBytes = valueBytes,
        Lease = lease,
        Past = NoPast,
    };

    public static KeySlot OfDeletion(RowId row) =>
        new() { Main = row.Main, Sub = row.Sub, Checksum = row.Checksum, Version = DeletedVersion, Past = NoPast };

    /// <summary>Turns a put into a tombstone that holds it. Returns false if its numbers are too large.</summary>
    public bool TryDelete(RowId tombstone)
    {
        if (Version <= 0 || Created < 0 || !Fits(Version, VersionBits) || !Fits(Sub, SubBits)
            || !Fits(tombstone.Main - Main, 63 - SubBits) || !Fits(Main - Created, 63 - VersionBits))
        {
            return false;
        }

        Version = ~(((Main - Created) << VersionBits) | Version);
        Created = ((tombstone.Main - Main) << SubBits) | (uint)Sub;
        Lease = Checksum;
        (Main, Sub, Checksum) = tombstone;
        return true;
    }

    public void DropHeldPut() => (Created, Version, ValueBytes) = (0, DeletedVersion, 0);

    private static bool Fits(long number, int bits) => number >> bits == 0;
}
