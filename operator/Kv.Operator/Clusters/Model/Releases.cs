namespace Kv.Operator.Clusters.Model;

/// <summary>The project's release numbers. An image tag is either a release, such as 10.2.0, or the etcd version that
/// the image reports, such as 3.7.1. The major version tells them apart.</summary>
public static class Releases
{
    // Releases are numbered above etcd's versions, because a chart 3.7.1 exists and Helm treats the highest version as
    // the newest.
    private const int FirstMajor = 10;

    /// <summary>The release of this operator.</summary>
    public static string Current { get; } = typeof(Releases).Assembly.GetName().Version!.ToString(3);

    /// <summary>The oldest release whose programs work with this one. Older data still opens.</summary>
    public static Version OldestSupported { get; } = new(10, 6, 0);

    /// <summary>The minor releases, the oldest first, and the minor etcd version of each.</summary>
    public static IReadOnlyList<(Version Release, Version Etcd)> Known { get; } =
    [
        (new(10, 0), new(3, 7)),
        (new(10, 1), new(3, 7)),
        (new(10, 2), new(3, 7)),
        (new(10, 3), new(3, 7)),
        (new(10, 4), new(3, 7)),
        (new(10, 5), new(3, 7)),
        (new(10, 6), new(3, 7)),
        (new(11, 0), new(3, 7)),
    ];

    public static bool IsRelease(Version tag) => tag.Major >= FirstMajor;

    /// <summary>Whether an image's tag names a release before <see cref="OldestSupported"/>.</summary>
    public static bool IsRetired(string image) => OfImage(image) is { } release && release < OldestSupported;

    /// <summary>The release in an image's tag; null if the tag is not a release.</summary>
    public static Version? OfImage(string image) => VersionSteps.OfImage(image) is { } tag && IsRelease(tag)
        ? tag
        : null;

    /// <summary>The etcd version that an image tag stands for; null if the tag is null or is a release that this
    /// operator does not know.</summary>
    public static Version? EtcdVersionOf(Version? tag) => tag is not null && IsRelease(tag)
        ? Known.FirstOrDefault(each => VersionSteps.IsOf(tag, each.Release)).Etcd
        : tag;
}
