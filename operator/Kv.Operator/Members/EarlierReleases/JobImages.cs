using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Members.EarlierReleases;

/// <summary>What the image of a Job is known to do. An image whose tag is not a release counts as the oldest, so the
/// other way must work with every release.</summary>
internal static class JobImages
{
    /// <summary>Whether it uploads a snapshot without a local copy.</summary>
    public static bool Streams(string image) => IsAtLeast(image, 10, 2);

    /// <summary>Whether it has the commands that look at a folder.</summary>
    public static bool ReadsFolders(string image) => IsAtLeast(image, 10, 2);

    /// <summary>Whether a command exits by itself when it makes no progress.</summary>
    public static bool NoticesStalls(string image) => IsAtLeast(image, 10, 5);

    public static bool HasVerifyCommand(string image) => IsAtLeast(image, 10, 5);

    private static bool IsAtLeast(string image, int major, int minor) =>
        Releases.OfImage(image) >= new Version(major, minor);
}
