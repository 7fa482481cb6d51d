using Kv.Primitives;

namespace Kv.Snapshots;

/// <summary>Opens snapshot storage by URL: <c>file:///mount/folder/name.db</c> or <c>s3://bucket/prefix/name.db</c>.
/// </summary>
public static class SnapshotStorageFactory
{
    /// <exception cref="CommandFailedException">The URL is not supported, or S3 credentials are missing.</exception>
    public static ISnapshotStorage Open(Uri location, S3Settings? settings)
    {
        string path = Uri.UnescapeDataString(location.AbsolutePath);
        if (path.EndsWith('/') || path.Length < 2)
            throw new CommandFailedException($"{location} is a directory; add a file name");

        // OpenS3 is a separate method so that the large S3 SDK is loaded only when it is needed.
        return location.Scheme switch
        {
            "file" when location.Host.Length == 0 => new FileSnapshotStorage(path),
            "s3" when location.Host.Length > 0 => OpenS3(location.Host, path[1..], settings),
            _ => throw new CommandFailedException(
                $"{location} is not a valid snapshot location; use file:///folder/name or s3://bucket/name"),
        };
    }

    /// <summary>Parses a URL given on the command line.</summary>
    public static Uri ParseLocation(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? location)
            ? location
            : throw new CommandFailedException(
                $"'{text}' is not a URL; use file:///folder/name or s3://bucket/name");

    private static S3SnapshotStorage OpenS3(string bucket, string key, S3Settings? settings) =>
        S3SnapshotStorage.Open(bucket, key, settings ?? new S3Settings(Endpoint: null, Region: null));
}
