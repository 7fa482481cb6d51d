using System.Text.Json;
using Kv.Primitives;

namespace Kv.Snapshots;

/// <summary>The result of <c>snapshot latest</c>, printed as one line of JSON. The operator parses it.</summary>
/// <param name="Count">The number of snapshots.</param>
/// <param name="Location">The URL of the newest; null if there is none.</param>
/// <param name="Time">When the newest was written.</param>
public sealed record LatestSnapshot(int Count, string? Location, DateTime? Time)
{
    /// <summary>Searches a folder and its subfolders. A missing folder has no snapshots.</summary>
    /// <param name="before">Later snapshots are ignored; null for no limit.</param>
    public static async Task<LatestSnapshot> FindAsync(
        Uri folder, DateTimeOffset? before, S3Settings settings, CancellationToken cancellationToken)
    {
        var latest = new LatestSnapshot(0, null, null);
        void Consider(string location, DateTime time)
        {
            if (!location.EndsWith(".db", StringComparison.Ordinal) || time >= before?.UtcDateTime)
                return;
            latest = time < latest.Time
                ? latest with { Count = latest.Count + 1 }
                : new LatestSnapshot(latest.Count + 1, location, time);
        }

        string path = Uri.UnescapeDataString(folder.AbsolutePath).TrimEnd('/') + "/";
        if (folder is { Scheme: "s3", Host.Length: > 0 })
            await ListS3Async(folder.Host, path[1..], settings, Consider, cancellationToken);
        else if (folder is { Scheme: "file", Host.Length: 0 })
            ListFiles(path, Consider);
        else
            throw new CommandFailedException($"{folder} is not a folder; use file:///folder or s3://bucket/prefix");
        return latest;
    }

    public string ToJson() => JsonSerializer.Serialize(this, SnapshotJson.Answers.LatestSnapshot);

    private static void ListFiles(string folder, Action<string, DateTime> onFound)
    {
        // An unreadable folder must be an error, not an empty result.
        var options = new EnumerationOptions
        {
            RecurseSubdirectories = true,
            IgnoreInaccessible = false,
            AttributesToSkip = FileAttributes.Hidden | FileAttributes.ReparsePoint,
        };
        try
        {
            foreach (FileInfo file in new DirectoryInfo(folder).EnumerateFiles("*", options))
                onFound(FileSnapshotStorage.UrlOf(file.FullName), file.LastWriteTimeUtc);
        }
        catch (DirectoryNotFoundException)
        {
            // The first snapshot creates the folder.
        }
    }

    // A separate method, so that the large S3 SDK is loaded only when it is needed.
    private static async Task ListS3Async(
        string bucket,
        string prefix,
        S3Settings settings,
        Action<string, DateTime> onFound,
        CancellationToken cancellationToken)
    {
        using var storage = S3SnapshotStorage.Open(bucket, prefix, settings);
        await storage.ListAsync(onFound, cancellationToken);
    }
}
