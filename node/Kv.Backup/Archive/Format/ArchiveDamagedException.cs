namespace Kv.Backup;

/// <summary>A file of an archive is missing, cut, altered or foreign. Trying again does not help.</summary>
public sealed class ArchiveDamagedException(string url, string finding) : IOException($"{url} {finding}")
{
    /// <summary>Whether the file is sound, but has a format that this release does not know.</summary>
    public bool IsOfLaterRelease { get; init; }
}
