namespace Kv.Files.Pages;

/// <summary>What a complete pass has found in a commit whose structure is sound.</summary>
public sealed class FilePassResult
{
    private readonly string _path;

    internal FilePassResult(CommittedState state, uint sum, FreePages unreachable) =>
        (_path, Meta, Sum, Unreachable) = (state.Path, state.Meta, sum, unreachable);

    /// <summary>False also if the file's checksum is not known.</summary>
    public bool MatchesChecksum => Meta.RowSum == Sum;

    internal Meta Meta { get; }

    internal uint Sum { get; }

    internal FreePages Unreachable { get; }

    /// <exception cref="CorruptDataException">The rows do not match a known checksum.</exception>
    public void RequireSoundRows()
    {
        if (Meta.RowSum is not null && !MatchesChecksum)
            CorruptDataException.Throw(DamagedPart.Database, _path, PageFile.WrongRows);
    }
}
