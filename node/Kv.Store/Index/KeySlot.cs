using System.Runtime.InteropServices;

namespace Kv.Store;

/// <summary>A key's latest revision, and the location of its older revisions if it has any.
/// <para>A tombstone has no create revision or version. It uses those two fields for the put that it deleted, so that a
/// deletion adds nothing to the index:
/// <code>
/// Created   | 0 | tombstone's main - put's main: 41 bits | put's sub: 22 bits     |
/// ~Version  | 0 | put's main - create revision: 35 bits  | put's version: 28 bits |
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

    public readonly bool IsLive => Version >= 0;

    /// <summary>Whether the key has old revisions or a tombstone, which a compaction might drop.</summary>
    public readonly bool HasPast => Past != NoPast || !IsLive;

    /// <summary>Whether this is a tombstone that holds the put that it deleted.</summary>
    public readonly bool HoldsPut => Version < DeletedVersion;

    public readonly KeyState State => new(new Revision(Main, Sub), Created, Version);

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
            };
        }
    }

    /// <summary>Turns a put into a tombstone that holds it. Returns false if its numbers are too large.</summary>
    public bool TryDelete(long main, int sub)
    {
        if (Version <= 0 || Created < 0 || !Fits(Version, VersionBits) || !Fits(Sub, SubBits)
            || !Fits(main - Main, 63 - SubBits) || !Fits(Main - Created, 63 - VersionBits))
        {
            return false;
        }

        Version = ~(((Main - Created) << VersionBits) | Version);
        Created = ((main - Main) << SubBits) | (uint)Sub;
        (Main, Sub) = (main, sub);
        return true;
    }

    public void DropHeldPut() => (Created, Version, ValueBytes) = (0, DeletedVersion, 0);

    private static bool Fits(long number, int bits) => number >> bits == 0;
}
