using System.Buffers.Binary;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>Initializes a new database file, and selects the current meta page of an existing one.</summary>
internal static class MetaPages
{
    private const string UnfinishedSuffix = ".tmp";
    private const ulong FirstFreeListPage = 2;
    private const ulong FirstRootPage = 3;
    private const int FirstPageCount = 4;

    /// <summary>Creates an empty database if the file is missing or has zero length. It is written under a temporary
    /// name, so a crash cannot leave a partial file.</summary>
    public static void CreateIfMissing(IDisk disk, string path, PageFileOptions options)
    {
        if (disk.FileExists(path))
        {
            using var existing = disk.Open(path, FileAccessMode.Read);
            if (existing.Length > 0)
                return;
        }

        using (var file = disk.Open(path + UnfinishedSuffix, FileAccessMode.Create))
        {
            file.Write(0, FirstPages(options.PageSize));
            file.Sync();
        }

        disk.Rename(path + UnfinishedSuffix, path);
        disk.SyncDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>Returns the newest valid meta page and its slot, after checking that its values are plausible.
    /// </summary>
    public static (Meta Meta, int Slot) Read(IFile file)
    {
        Span<byte> bytes = stackalloc byte[Meta.Bytes];
        bool hasFirst = TryReadAt(file, 0, bytes, out var first);
        bool hasSecond = false;
        var second = default(Meta);
        if (hasFirst)
        {
            hasSecond = TryReadAt(file, first.PageSize, bytes, out second) && second.PageSize == first.PageSize;
        }
        else
        {
            for (int size = PageSizeMin; size <= PageSizeMax && !hasSecond; size *= 2)
                hasSecond = TryReadAt(file, size, bytes, out second) && second.PageSize == size;
        }

        if (!hasFirst && !hasSecond)
        {
            CorruptDataException.Throw(DamagedPart.Database, file.Path,
                "neither meta page is valid: the file is damaged or is not a database file");
        }

        int slot = hasSecond && (!hasFirst || second.TransactionId > first.TransactionId) ? 1 : 0;
        var meta = slot == 1 ? second : first;
        Check(file, meta, slot);
        return (meta, slot);
    }

    private static void Check(IFile file, Meta meta, int slot)
    {
        string place = $"{file.Path}, page {slot}";
        ulong highWater = meta.HighWater;
        if (highWater > long.MaxValue / PageSizeMax || meta.Length > file.Length)
        {
            CorruptDataException.Throw(
                DamagedPart.Database,
                place,
                $"the file is truncated: it has {file.Length} bytes, but {highWater} pages of {meta.PageSize} bytes "
                + "are in use");
        }

        if (meta.Root.Value < FirstDataPage || meta.Root.Value >= highWater)
        {
            CorruptDataException.Throw(
                DamagedPart.Database,
                place,
                $"the root page {meta.Root} is out of range (high water mark {highWater})");
        }

        if (meta.FreeList != PageId.None && (meta.FreeList.Value < FirstDataPage || meta.FreeList.Value >= highWater))
        {
            CorruptDataException.Throw(
                DamagedPart.Database,
                place,
                $"the free list page {meta.FreeList} is out of range (high water mark {highWater})");
        }
    }

    private static bool TryReadAt(IFile file, long offset, Span<byte> bytes, out Meta meta)
    {
        try
        {
            return Meta.TryRead(bytes[..file.Read(offset, bytes)], out meta);
        }
        catch (IOException fault) when (LinuxCalls.IsBadSector(fault))
        {
            throw new UnreadablePageException(file.Path, new PageId(offset == 0 ? 0UL : 1), fault);
        }
    }

    private static byte[] FirstPages(int pageSize)
    {
        byte[] pages = new byte[FirstPageCount * pageSize];
        var meta = new Meta(
            pageSize,
            new PageId(FirstRootPage),
            Sequence: 0,
            new PageId(FirstFreeListPage),
            FirstPageCount,
            TransactionId: 0);
        meta.Write(pages.AsSpan(0, pageSize), slot: 0);
        (meta with { TransactionId = 1 }).Write(pages.AsSpan(pageSize, pageSize), slot: 1);
        WriteHeader(pages.AsSpan((int)FirstFreeListPage * pageSize), FirstFreeListPage, FreeListFlag);
        WriteHeader(pages.AsSpan((int)FirstRootPage * pageSize), FirstRootPage, LeafFlag);
        return pages;
    }

    private static void WriteHeader(Span<byte> page, ulong id, ushort flags)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(page, id);
        BinaryPrimitives.WriteUInt16LittleEndian(page[FlagsOffset..], flags);
    }
}
