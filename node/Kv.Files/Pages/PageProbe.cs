using System.Buffers.Binary;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>Loads each page into the page cache with a system call, before it is touched through the mapping. A bad
/// sector then fails that call, instead of killing the process with SIGBUS.</summary>
internal sealed class PageProbe(PageFile file)
{
    private readonly byte[] _piece = new byte[64 * 1024];
    private PageId _last;

    /// <summary>Runs a search in a pinned state. Returns the page that could not be read, if one has ended it.
    /// </summary>
    public PageId? Run(CommittedState state, Action<ReadTransaction> search)
    {
        CommittedState probed = state.With(id => Load(state.Meta, id));
        using ReadTransaction read = file.BeginRead(probed);
        try
        {
            search(read);
            return null;
        }
        catch (IOException)
        {
            return _last;
        }
    }

    private void Load(Meta meta, PageId id)
    {
        _last = id;
        if (id.Value >= meta.HighWater)
            return; // the caller reports it
        long start = (long)id.Value * meta.PageSize;
        Read(start, HeaderBytes);
        long pages = BinaryPrimitives.ReadUInt32LittleEndian(_piece.AsSpan(OverflowOffset)) + 1L;
        long end = start + (pages * meta.PageSize);
        for (long offset = start; offset < end && end <= meta.Length; offset += _piece.Length)
            Read(offset, (int)Math.Min(_piece.Length, end - offset));
    }

    private void Read(long offset, int length)
    {
        if (file.ReadRaw(offset, _piece.AsSpan(0, length)) < length)
            throw new EndOfStreamException();
    }
}
