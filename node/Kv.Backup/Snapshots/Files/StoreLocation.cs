using Kv.Primitives;

namespace Kv.Backup;

/// <summary>The URL of a snapshot or folder.</summary>
/// <param name="Bucket">Empty for a volume.</param>
/// <param name="Key">For a folder, it is empty or ends with a slash.</param>
public sealed record StoreLocation(string Scheme, string Bucket, string Key)
{
    public const string Forms = "file:///PATH, s3://BUCKET/KEY, gs://BUCKET/KEY or azblob://CONTAINER/KEY";

    /// <exception cref="CommandFailedException">The URL is not supported, or names a folder.</exception>
    public static StoreLocation OfFile(string text) =>
        Parse(text) is { Key: [.., not '/'] } location
            ? location
            : throw new CommandFailedException($"{text} is a directory; add a file name");

    public static StoreLocation OfFolder(string text) =>
        Parse(text) is var location && location.Key is [.., not '/']
            ? location with { Key = location.Key + "/" }
            : location;

    /// <exception cref="CommandFailedException">The credentials are missing.</exception>
    public IObjectStore Open(StoreSettings settings, IBackupFormats? formats) => Scheme switch
    {
        "file" => new VolumeStore(),
        "s3" => new S3Store(Bucket, settings),
        _ => formats?.OpenStore(Scheme, Bucket, settings) ?? throw new BackupProgramNeededException($"{Scheme}://"),
    };

    // Uri would lower-case the bucket and treat '#', '?' and '\' in the key as syntax, so both are shielded from it.
    private static StoreLocation Parse(string text)
    {
        (string bucket, string escaped) = ("", text);
        if (text.Split("://", 2) is [var scheme, var rest])
        {
            bucket = rest.Split('/')[0];
            escaped = $"{scheme}://{(bucket.Length > 0 ? "bucket" : "")}" + string.Concat(
                rest[bucket.Length..].Select(each => each is '#' or '?' or '\\' ? Uri.HexEscape(each) : $"{each}"));
        }

        return Uri.TryCreate(escaped, UriKind.Absolute, out Uri? url)
            && url is { Scheme: "file", Host.Length: 0 } or { Scheme: "s3" or "gs" or "azblob", Host.Length: > 0 }
            && bucket.All(each => char.IsAsciiLetterOrDigit(each) || each is '-' or '_' or '.' or '$')
                ? new StoreLocation(url.Scheme, bucket, Uri.UnescapeDataString(url.AbsolutePath)[1..])
                : throw new CommandFailedException($"'{text}' is not a valid location; use {Forms}");
    }
}
