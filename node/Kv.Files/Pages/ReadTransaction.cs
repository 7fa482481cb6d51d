namespace Kv.Files.Pages;

/// <summary>An immutable view of the file at one commit. Its pages cannot be reused until it is disposed, so a
/// long-lived transaction makes the file grow. Several threads may read it; dispose it when all have finished.
/// </summary>
public sealed class ReadTransaction : IDisposable
{
    // A snapshot's check first falls behind, while it reads the branches. It catches up at a limited pace, because the
    // receiver gives up on a stream that pauses.
    private const int BytesPerCheckedPage = 1024;

    private readonly PageFile _file;
    private CommittedState? _state;
    private FilePass? _snapshotCheck;

    internal ReadTransaction(PageFile file, CommittedState state)
    {
        _file = file;
        _state = state;
    }

    /// <summary>The path of the database file.</summary>
    public string Path => State.Path;

    /// <summary>The ID of the commit that this transaction reads.</summary>
    public ulong Id => State.Id;

    /// <summary>The size of a snapshot of this transaction; see <see cref="ReadSnapshot"/>.</summary>
    public long Bytes => State.Meta.Length;

    /// <summary>The bucket that holds the top-level buckets.</summary>
    public Bucket Root => new(this, BucketHeader.At(State.Meta.Root, sequence: 0));

    internal CommittedState State => _state ?? throw new ObjectDisposedException(nameof(ReadTransaction));

    public bool TryOpenBucket(ReadOnlySpan<byte> name, out Bucket bucket) => Root.TryOpenBucket(name, out bucket);

    /// <summary>Reads all pages once, in the order of the file. The caller judges the rows by the result.</summary>
    /// <exception cref="CorruptDataException">The structure of the file is damaged.</exception>
    public FilePassResult RunPass(FilePassOptions options) => new FilePass(State, options).Finish();

    /// <summary>Reads all rows, and compares them with the file's checksum. Returns false if that is not known.
    /// </summary>
    /// <exception cref="CorruptDataException">The file is damaged.</exception>
    public bool CheckRows()
    {
        RunPass(new FilePassOptions()).RequireSoundRows();
        return State.Meta.RowSum is not null;
    }

    /// <summary>Reads this transaction as a standalone database file, from <paramref name="offset"/> into
    /// <paramref name="destination"/>. Returns a short count only at the end. The file has two generated meta pages,
    /// with this transaction's ID and the previous one, followed by the unchanged data pages. The rows are checked
    /// along the way, so the last bytes of a damaged file are withheld. For one thread at a time.</summary>
    /// <exception cref="CorruptDataException">The file is damaged.</exception>
    public int ReadSnapshot(long offset, Span<byte> destination)
    {
        var meta = State.Meta;
        int requested = (int)Math.Min(destination.Length, Math.Max(0, meta.Length - offset));
        destination = destination[..requested];
        int filled = 0;

        if (offset < 2L * meta.PageSize)
        {
            byte[] metas = new byte[2 * meta.PageSize];
            meta.Write(metas.AsSpan(0, meta.PageSize), slot: 0);
            ulong before = meta.TransactionId - 1;
            (meta with { TransactionId = before, Sequence = RowChecksum.Encode(meta.RowSum, before) })
                .Write(metas.AsSpan(meta.PageSize), slot: 1);
            filled = (int)Math.Min(requested, metas.Length - offset);
            metas.AsSpan((int)offset, filled).CopyTo(destination);
        }

        if (filled < requested)
            filled += _file.ReadRaw(offset + filled, destination[filled..]);
        if (filled < requested)
        {
            CorruptDataException.Throw(
                DamagedPart.Database, $"{State.Path}, offset {offset + filled}", "the file is truncated");
        }

        CheckSnapshot(offset + filled, pagesMax: 1 + (filled / BytesPerCheckedPage));
        return filled;
    }

    public void Dispose()
    {
        var state = Interlocked.Exchange(ref _state, null);
        if (state is not null)
            _file.EndRead(state);
    }

    // The check stays beside the stream, so each page comes from the disk once for both.
    private void CheckSnapshot(long until, int pagesMax)
    {
        _snapshotCheck ??= new FilePass(State, new FilePassOptions());
        if (until == Bytes)
        {
            _snapshotCheck.Finish().RequireSoundRows();
            return;
        }

        for (int pages = 0; pages < pagesMax && _snapshotCheck.Position < until; pages++)
            _snapshotCheck.Step();
    }
}
