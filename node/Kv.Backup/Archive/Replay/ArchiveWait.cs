namespace Kv.Backup;

/// <summary>Waits for an archiver to store what its cluster is known to have.</summary>
public static class ArchiveWait
{
    /// <summary>Only a listing shows a new timeline, and it costs much more than a look for the next segment.
    /// </summary>
    private const int LooksPerListing = 30;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <returns>The archive once it has caught up, or as it is when the limit has passed.</returns>
    public static async Task<ArchiveReader> OpenAsync(
        ArchiveFolder folder, Func<ArchiveReader, bool> isBehind, TimeSpan limit, CancellationToken cancellationToken)
    {
        long start = TimeProvider.System.GetTimestamp();
        ArchiveReader archive = await ArchiveReader.OpenAsync(folder, cancellationToken);
        for (int look = 1; isBehind(archive) && TimeProvider.System.GetElapsedTime(start) < limit; look++)
        {
            await Task.Delay(Pause, cancellationToken);
            archive = look % LooksPerListing == 0
                ? await ArchiveReader.OpenAsync(folder, cancellationToken)
                : await archive.ExtendAsync(cancellationToken);
        }

        return archive;
    }
}
