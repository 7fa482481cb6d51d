using System.Text.RegularExpressions;

namespace Kv.Operator.Clusters.Model;

/// <summary>The supported kv-node versions and upgrade paths. A newer minor version may write data that an older one
/// cannot read. So upgrades go one minor version at a time, and a downgrade by one is allowed only while the older
/// version supports the storage version. A release counts as its etcd version; see <see cref="Releases"/>.</summary>
public static partial class VersionSteps
{
    /// <summary>The storage version assumed if a member reports none, as with etcd 3.5.</summary>
    private static readonly Version DefaultStorageVersion = new(3, 5, 0);

    /// <summary>The minor etcd versions that this operator supports, the oldest first.</summary>
    public static IReadOnlyList<Version> Known { get; } = [new(3, 6), new(3, 7)];

    /// <summary>Parses a major.minor.patch version, which may have a leading "v" and a suffix. Returns null if the text
    /// is null or is no such version.</summary>
    public static Version? Parse(string? text)
    {
        if (text is null)
            return null;
        Match match = Form().Match(text);
        if (!match.Success)
            return null;
        return Version.TryParse(match.Groups[1].Value, out Version? version) ? version : null;
    }

    /// <summary>The version in an image's tag; null if the tag is not a version.</summary>
    public static Version? OfImage(string image)
    {
        string name = image.Split('@')[0];
        int colon = name.LastIndexOf(':');
        return colon > name.LastIndexOf('/') ? Parse(name[(colon + 1)..]) : null;
    }

    /// <summary>Whether two images have the same version tag, regardless of repository.</summary>
    public static bool HaveSameVersionTag(string one, string other) =>
        OfImage(one) is not null && OfImage(other) is not null && NameOf(one) == NameOf(other);

    /// <summary>The image's tag, or the start of its digest, in a form that is valid in object names.</summary>
    public static string NameOf(string image)
    {
        const int NameMax = 60;
        const int DigestMax = 12;
        string name = TagOrDigestOf(image);
        bool hasDigest = image.Contains('@', StringComparison.Ordinal);
        bool hasVersionTag = OfImage(image) is not null;
        if (hasDigest && !hasVersionTag && name.Length > DigestMax)
            name = name[..DigestMax];

        string sanitized = NotInNames().Replace(name.ToLowerInvariant(), "-");
        string trimmed = sanitized[..Math.Min(NameMax, sanitized.Length)].Trim('-', '.');
        if (hasVersionTag)
            return trimmed.TrimStart('v');
        return trimmed.Length == 0 ? "image" : trimmed;
    }

    /// <summary>Returns why the members must not change to the version of the given image, as a message for the user,
    /// or null if they may. The operator must know the version. The change may span one minor version at most, and must
    /// not go below the storage version of the data.</summary>
    /// <param name="from">The lowest etcd version among the members; null if unknown.</param>
    /// <param name="image">The target image.</param>
    /// <param name="data">The etcd storage version of the members' databases; null if no member has reported
    /// one.</param>
    public static string? Refusal(Version? from, string image, Version? data)
    {
        if (OfImage(image) is not { } tag)
            return $"The tag of the image {image} is not a version. Use a tag such as {Releases.Current}.";
        if (Releases.EtcdVersionOf(tag) is not { } to)
        {
            return $"This operator does not support release {tag}, but only {Releases.OldestSupported} to " +
                $"{Releases.Current}. Upgrade the operator first.";
        }

        if (!Known.Any(known => IsOf(to, known)))
        {
            string known = string.Join(", ", Known.Select(each => each.ToString(fieldCount: 2)));
            return $"This operator does not support version {to} (supported: {known}).";
        }

        if (from is null || IsOf(to, from))
            return null;
        bool isNeighbour = to.Major == from.Major && Math.Abs(to.Minor - from.Minor) == 1;
        if (!isNeighbour)
            return $"Cannot go from version {from} to {to}: change by one minor version at a time.";
        Version storageVersion = data ?? DefaultStorageVersion;
        if (IsLater(storageVersion, to))
            return $"Cannot downgrade to {to}: the data already has storage version {storageVersion}.";
        return null;
    }

    /// <summary>Whether the first version is later than the second, if the patch numbers are ignored.</summary>
    internal static bool IsLater(Version version, Version other) =>
        version.Major > other.Major || (version.Major == other.Major && version.Minor > other.Minor);

    internal static bool IsOf(Version version, Version minor) =>
        version.Major == minor.Major && version.Minor == minor.Minor;

    /// <summary>Returns the tag of an image reference. Without a tag, the result is the digest without its algorithm,
    /// or "latest" if there is no digest either.</summary>
    private static string TagOrDigestOf(string image)
    {
        string[] parts = image.Split('@');
        string repositoryAndTag = parts[0];
        int colon = repositoryAndTag.LastIndexOf(':');

        // A colon before the last slash belongs to the registry's port, and does not begin a tag.
        bool hasTag = colon > repositoryAndTag.LastIndexOf('/');
        if (hasTag)
            return repositoryAndTag[(colon + 1)..];
        if (parts.Length != 2)
            return "latest";
        string digest = parts[1];
        return digest[(digest.IndexOf(':') + 1)..];
    }

    [GeneratedRegex(@"^v?([0-9]{1,5}\.[0-9]{1,5}\.[0-9]{1,5})([-+][0-9A-Za-z.+_-]*)?$", RegexOptions.CultureInvariant)]
    private static partial Regex Form();

    /// <summary>Matches the characters to replace for an object name, including dots that are not between letters or
    /// digits.</summary>
    [GeneratedRegex(@"[^a-z0-9.]|(?<![a-z0-9])\.|\.(?![a-z0-9])", RegexOptions.CultureInvariant)]
    private static partial Regex NotInNames();
}
