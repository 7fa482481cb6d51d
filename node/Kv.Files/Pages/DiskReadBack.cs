using System.Buffers;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>Reads pages of one commit past the page cache, and decides whether the disk has damaged them.</summary>
internal sealed class DiskReadBack(MappedFile file, CommittedState state)
{
    private const int PieceBytes = 64 * 1024;

    // A read that fails or differs is repeated, because only a result that repeats says something about the file.
    private const int ReadsMax = 3;

    private readonly PageProbe _probe = new(file, state);

    /// <summary>The number of bytes read from the disk.</summary>
    public long Bytes { get; private set; }

    /// <summary>Loads a page before it is touched through the mapping. If that fails, further reads judge the page.
    /// </summary>
    public void Probe(PageId id)
    {
        try
        {
            _probe.Load(id);
        }
        catch (UnreadablePageException)
        {
            Compare(id);
        }
    }

    /// <summary>Compares a slice's pages on the disk with the mapped ones. One read serves all of them. A page that
    /// fails that way is read again by itself.</summary>
    public void Compare(ScrubSlice slice)
    {
        byte[] stored = ArrayPool<byte>.Shared.Rent(slice.Bytes);
        try
        {
            int count = ReadIfSound(slice.Offset, stored.AsSpan(0, slice.Bytes));
            state.View.Load(slice.Offset, count);
            foreach (ScrubPage page in slice.Pages)
            {
                int start = (int)Math.Min(((long)page.Id.Value * state.Meta.PageSize) - slice.Offset, count);
                if (!StartsWithPage(stored.AsSpan(start..count), page.Id))
                    Compare(page.Id);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(stored);
        }
    }

    // One valid meta page is enough: a commit may be writing the other, and opening the file needs only one.
    public void CheckMetaPages()
    {
        int pageSize = state.Meta.PageSize;
        byte[] pages = new byte[pageSize + Meta.Bytes];
        for (int reads = 0; reads < ReadsMax; reads++)
        {
            Read(default, offset: 0, pages);
            if (Meta.TryRead(pages, out _) || Meta.TryRead(pages.AsSpan(pageSize), out _))
                return;
        }

        throw Differs(default, "neither meta page on the disk is valid");
    }

    // A bad sector may lie in a free page, so it is not reported here.
    private int ReadIfSound(long offset, Span<byte> destination)
    {
        try
        {
            int count = file.ReadUncached(offset, destination);
            Bytes += count;
            return count;
        }
        catch (IOException fault) when (LinuxCalls.IsBadSector(fault))
        {
            return 0;
        }
    }

    // Touches only bytes that the disk has just delivered.
    private unsafe bool StartsWithPage(ReadOnlySpan<byte> stored, PageId id)
    {
        if (stored.Length < state.Meta.PageSize)
            return false;
        Page page = state.GetPage(id);
        return page.Bytes <= (ulong)stored.Length
            && stored.StartsWith(new ReadOnlySpan<byte>(page.Start, (int)page.Bytes));
    }

    private unsafe void Compare(PageId id)
    {
        if (id.Value < FirstDataPage || id.Value >= state.Meta.HighWater)
            return; // the caller reports it
        byte[] piece = ArrayPool<byte>.Shared.Rent(PieceBytes);
        try
        {
            // The disk is read first, because a bad sector under the mapping would kill the process with SIGBUS.
            long length = state.Meta.PageSize;
            for (long done = 0; done < length;)
            {
                Span<byte> stored = piece.AsSpan(0, (int)Math.Min(PieceBytes, length - done));
                long offset = ((long)id.Value * state.Meta.PageSize) + done;
                Read(id, offset, stored);
                Page page = state.GetPage(id);
                state.View.Load(offset, stored.Length);
                var cached = new ReadOnlySpan<byte>(page.Start + done, stored.Length);
                for (int reads = 1; !stored.SequenceEqual(cached); reads++)
                {
                    if (reads == ReadsMax)
                        throw Differs(id, "the page on the disk differs from the one in memory");
                    Read(id, offset, stored);
                }

                (length, done) = ((long)page.Bytes, done + stored.Length);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(piece);
        }
    }

    private void Read(PageId id, long offset, Span<byte> destination, int reads = 1)
    {
        try
        {
            if (file.ReadUncached(offset, destination) < destination.Length)
                throw Differs(id, "the file is truncated");
            Bytes += destination.Length;
        }
        catch (IOException fault) when (LinuxCalls.IsBadSector(fault))
        {
            if (reads == ReadsMax)
                throw new UnreadablePageException(state.Path, id, fault).Damage;
            Read(id, offset, destination, reads + 1);
        }
    }

    private CorruptDataException Differs(PageId id, string finding) =>
        new(DamagedPart.Database, $"{state.Path}, page {id}", finding) { MayBeCached = true };
}
