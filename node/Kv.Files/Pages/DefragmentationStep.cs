namespace Kv.Files.Pages;

/// <summary>The result of one step of online defragmentation. <paramref name="FileBytes"/> is the new
/// <see cref="PageFile.FileBytes"/>.</summary>
public readonly record struct DefragmentationStep(DefragmentationProgress Progress, int MovedPages, long FileBytes);

public enum DefragmentationProgress
{
    /// <summary>More work remains, and the next step can run immediately.</summary>
    Going,

    /// <summary>Old read transactions pin the next pages to release. Retry after they have ended.</summary>
    WaitingForReaders,

    /// <summary>The file cannot shrink further.</summary>
    Done,
}
