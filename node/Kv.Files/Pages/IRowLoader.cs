namespace Kv.Files.Pages;

/// <summary>Receives the rows of one top-level bucket during a pass over the file.</summary>
public interface IRowLoader
{
    ReadOnlySpan<byte> Bucket { get; }

    /// <summary>Called in no particular order. The rows may be damaged: only the end of the pass verifies them.
    /// </summary>
    /// <param name="term">The row's term of the <see cref="RowChecksum"/>.</param>
    void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint term);
}
