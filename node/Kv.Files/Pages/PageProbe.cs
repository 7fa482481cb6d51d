using System.Buffers;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>Loads each page into the page cache with a system call, before it is touched through the mapping. A bad
/// sector then throws <see cref="UnreadablePageException"/>, instead of killing the process with SIGBUS. Thread-safe.
/// </summary>
internal sealed class PageProbe
{
    private const int PieceBytes = 64 * 1024;

    private readonly MappedFile _file;
    private readonly CommittedState _state;
    private readonly bool[]? _loadedPieces;

    private PageProbe(MappedFile file, CommittedState state, bool loadsAround)
    {
        (_file, _state) = (file, state);
        _loadedPieces = loadsAround ? new bool[state.Meta.Length / PieceBytes] : null;
    }

    /// <inheritdoc cref="CommittedState.With"/>
    /// <param name="loadsAround">Also loads a page's neighbors, so that a scan needs fewer calls.</param>
    public static CommittedState Guard(MappedFile file, CommittedState state, bool loadsAround) =>
        state.With(new PageProbe(file, state, loadsAround).Load);

    private unsafe void Load(PageId id)
    {
        Meta meta = _state.Meta;
        if (id.Value >= meta.HighWater)
            return; // the caller reports it
        long start = (long)id.Value * meta.PageSize;
        Load(id, start, meta.PageSize);
        long rest = (long)*(uint*)(_state.View.Start + start + OverflowOffset) * meta.PageSize;
        if (rest == 0 || start + meta.PageSize + rest > meta.Length)
            return;
        if (rest >= PieceBytes && _loadedPieces is null)
            _state.View.Load(start, rest + meta.PageSize);
        Load(id, start + meta.PageSize, rest);
    }

    private void Load(PageId id, long start, long bytes)
    {
        if (TryLoadAround(start, bytes) || _state.View.TryMap(start, bytes))
            return;
        byte[] piece = ArrayPool<byte>.Shared.Rent(PieceBytes);
        try
        {
            for (long done = 0; done < bytes; done += PieceBytes)
            {
                int length = (int)Math.Min(PieceBytes, bytes - done);
                if (_file.Read(start + done, piece.AsSpan(0, length)) < length)
                    throw new EndOfStreamException("the file is truncated");
            }
        }
        catch (IOException fault)
        {
            throw new UnreadablePageException(_state.Path, id, fault);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(piece);
        }
    }

    private bool TryLoadAround(long start, long bytes)
    {
        for (long piece = start / PieceBytes; piece * PieceBytes < start + bytes; piece++)
        {
            if (_loadedPieces is null || piece >= _loadedPieces.Length)
                return false;
            _loadedPieces[piece] = _loadedPieces[piece] || _state.View.TryMap(piece * PieceBytes, PieceBytes);
            if (!_loadedPieces[piece])
                return false;
        }

        return true;
    }
}
