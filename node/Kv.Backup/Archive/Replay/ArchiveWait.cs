namespace Kv.Backup;

/// <summary>Waits until the archive has caught up with the cluster.</summary>
public static class ArchiveWait
{
    /// <summary>Most polls only look up the next segment, which is cheap. Every so often the archive is listed instead,
    /// because only a listing shows a new timeline.</summary>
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
            WorkWatch.Note(WorkUnit.Request);
            await Task.Delay(Pause, cancellationToken);
            archive = look % LooksPerListing == 0
                ? await ArchiveReader.OpenAsync(folder, cancellationToken)
                : await archive.ExtendAsync(cancellationToken);
        }

        return archive;
    }
}
