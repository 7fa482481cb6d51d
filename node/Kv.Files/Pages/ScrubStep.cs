using System.Buffers;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>A slice of a pass that reads a database file back from the disk. Each page is read past the page cache and
/// compared with the mapped one, whose rows are then compared with the checksum. Run it once, on any thread, before the
/// next step is taken.</summary>
public sealed class ScrubStep
{
    private const int PieceBytes = 64 * 1024;

    // A read that fails or differs is repeated, because only a result that repeats says something about the file.
    private const int ReadsMax = 3;

    private readonly PageFile _file;
    private readonly ReadTransaction _read;
    private readonly RowCheck _check;
    private readonly RowSlice? _slice;
    private long _bytes;

    internal ScrubStep(PageFile file, ReadTransaction read, RowCheck check)
    {
        (_file, _read, _check) = (file, read, check);
        _slice = check.IsComplete ? null : check.Take(read.State);
        IsLast = check.IsComplete;
    }

    /// <summary>Whether this step completes the pass.</summary>
    public bool IsLast { get; }

    /// <returns>The number of bytes read from the disk.</returns>
    /// <exception cref="CorruptDataException">The file is damaged.</exception>
    public long Run()
    {
        using (_read)
        {
            if (IsLast)
                CheckMetaPages();
            if (_slice is not null)
                _check.Read(_read.State, _slice, Compare);
            return _bytes;
        }
    }

    // One valid meta page is enough: a commit may be writing the other, and opening the file needs only one.
    private void CheckMetaPages()
    {
        int pageSize = _read.State.Meta.PageSize;
        byte[] pages = new byte[pageSize + Meta.Bytes];
        for (int reads = 0; reads < ReadsMax; reads++)
        {
            Read(default, offset: 0, pages);
            if (Meta.TryRead(pages, out _) || Meta.TryRead(pages.AsSpan(pageSize), out _))
                return;
        }

        throw Differs(default, "neither meta page on the disk is valid");
    }

    private unsafe void Compare(PageId id)
    {
        CommittedState state = _read.State;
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
            if (_file.ReadUncached(offset, destination) < destination.Length)
                throw Differs(id, "the file is truncated");
            _bytes += destination.Length;
        }
        catch (IOException fault) when (LinuxCalls.IsBadSector(fault))
        {
            if (reads == ReadsMax)
                throw new UnreadablePageException(_read.Path, id, fault).Damage;
            Read(id, offset, destination, reads + 1);
        }
    }

    private CorruptDataException Differs(PageId id, string finding) =>
        new($"{_read.Path}, page {id}", finding) { MayBeCached = true };
}
