using System.Buffers;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>Loads each page into the page cache with a system call, before it is touched through the mapping. A bad
/// sector then throws <see cref="UnreadablePageException"/>, instead of killing the process with SIGBUS. Thread-safe.
/// </summary>
internal sealed class PageProbe(MappedFile file, CommittedState state)
{
    private const int PieceBytes = 64 * 1024;

    /// <inheritdoc cref="CommittedState.With"/>
    public static CommittedState Guard(MappedFile file, CommittedState state) =>
        state.With(new PageProbe(file, state).Load);

    public unsafe void Load(PageId id)
    {
        Meta meta = state.Meta;
        if (id.Value >= meta.HighWater)
            return; // the caller reports it
        long start = (long)id.Value * meta.PageSize;
        Load(id, start, meta.PageSize);
        long rest = (long)*(uint*)(state.View.Start + start + OverflowOffset) * meta.PageSize;
        if (rest == 0 || start + meta.PageSize + rest > meta.Length)
            return;
        if (rest >= PieceBytes)
            state.View.Load(start, rest + meta.PageSize);
        Load(id, start + meta.PageSize, rest);
    }

    private void Load(PageId id, long start, long bytes)
    {
        if (state.View.TryMap(start, bytes))
            return;
        byte[] piece = ArrayPool<byte>.Shared.Rent(PieceBytes);
        try
        {
            for (long done = 0; done < bytes; done += PieceBytes)
            {
                int length = (int)Math.Min(PieceBytes, bytes - done);
                if (file.Read(start + done, piece.AsSpan(0, length)) < length)
                    throw new EndOfStreamException("the file is truncated");
            }
        }
        catch (IOException fault)
        {
            throw new UnreadablePageException(state.Path, id, fault);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(piece);
        }
    }
}
