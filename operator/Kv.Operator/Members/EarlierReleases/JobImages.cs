using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Members.EarlierReleases;

/// <summary>Determines from the release in an image's tag which features a Job with that image can use. An image whose
/// tag is not a release counts as the oldest release, so the code that does without a feature must work with every
/// release.</summary>
internal static class JobImages
{
    /// <summary>Whether kv-node in this image uploads a snapshot without writing a local copy first.</summary>
    public static bool Streams(string image) => IsAtLeast(image, 10, 2);

    /// <summary>Whether kv-node in this image has the commands that test and list a folder of backups.</summary>
    public static bool ReadsFolders(string image) => IsAtLeast(image, 10, 2);

    /// <summary>Whether a kv-node command in this image exits by itself when it makes no progress.</summary>
    public static bool NoticesStalls(string image) => IsAtLeast(image, 10, 5);

    public static bool HasVerifyCommand(string image) => IsAtLeast(image, 10, 5);

    private static bool IsAtLeast(string image, int major, int minor) =>
        Releases.OfImage(image) >= new Version(major, minor);
}
