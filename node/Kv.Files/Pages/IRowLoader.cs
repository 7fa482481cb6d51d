namespace Kv.Files.Pages;

/// <summary>Receives the rows of one top-level bucket while a file opens, so that they need not be read again.
/// </summary>
public interface IRowLoader
{
    ReadOnlySpan<byte> Bucket { get; }

    /// <summary>Called in key order. The rows may be damaged: they are verified only once the file has opened.
    /// </summary>
    /// <param name="term">The row's term of the <see cref="RowChecksum"/>.</param>
    void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint term);
}
