namespace Kv.Storage.Pages;

/// <summary>The result of one step of online defragmentation. <paramref name="FileBytes"/> is the new
/// <see cref="PageFile.FileBytes"/>.</summary>
public readonly record struct CompactionStep(CompactionProgress Progress, int MovedPages, long FileBytes);

public enum CompactionProgress
{
    /// <summary>More work remains, and the next step can run immediately.</summary>
    Going,

    /// <summary>Old read transactions pin the next pages to release. Retry after they have ended.</summary>
    WaitingForReaders,

    /// <summary>The file cannot shrink further.</summary>
    Done,
}
