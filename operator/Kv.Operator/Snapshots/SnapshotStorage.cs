using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Objects;

namespace Kv.Operator.Snapshots;

/// <summary>The URL, flags, variables and volume with which a kv-node pod writes, reads or deletes a snapshot.
/// </summary>
public sealed class SnapshotStorage
{
    public const string MountPath = "/snapshots";
    private const string FileRoot = $"file://{MountPath}/";
    private const string VolumeName = "snapshots";

    private readonly SnapshotDestination _destination;

    private SnapshotStorage(SnapshotDestination destination, string url, string location)
    {
        _destination = destination;
        (Url, Location) = (url, location);
    }

    /// <summary>The URL passed to kv-node commands.</summary>
    public string Url { get; }

    /// <summary>The location shown to users: the URL, or the path in the volume.</summary>
    public string Location { get; }

    /// <summary>The claim that holds the snapshot; null for S3.</summary>
    public string? Claim => _destination.PersistentVolumeClaim?.ClaimName;

    /// <summary>The Secret with the S3 credentials; null for a claim.</summary>
    public string? Secret => _destination.S3?.CredentialsSecret;

    /// <summary>Computes the snapshot's location, which is unique within its destination.</summary>
    public static SnapshotStorage Of(V1KvSnapshot snapshot)
    {
        // Only the recorded location leads to a file in a subfolder, to the file of a KvSnapshot from another
        // namespace, and to an object of an earlier release, which did not escape the prefix.
        string location = snapshot.Status?.Location is { Length: > 0 } recorded
            ? recorded
            : $"{FolderOf(snapshot, snapshot.Namespace(), Escape)}{snapshot.Name()}.db";
        return new SnapshotStorage(snapshot.Spec.Destination, UrlOf(snapshot, location), location);
    }

    /// <summary>The URL of the folder that holds the snapshots of this snapshot's cluster.</summary>
    public static string FolderUrlOf(V1KvSnapshot snapshot) =>
        UrlOf(snapshot, FolderOf(snapshot, snapshot.Namespace(), Escape));

    /// <summary>The location that keeps the snapshot apart from those of other clusters with the same name.</summary>
    public static string SeparateLocationOf(V1KvSnapshot snapshot, string clusterId) =>
        $"{FolderOf(snapshot, snapshot.Namespace(), Escape)}{clusterId}/{snapshot.Name()}.db";

    /// <summary>Converts a URL that kv-node reports to the location shown to users.</summary>
    public static string LocationOf(string url) => url.StartsWith(FileRoot, StringComparison.Ordinal)
        ? Uri.UnescapeDataString(url[FileRoot.Length..])
        : url;

    /// <summary>Whether an operator could have stored the snapshot at this location.</summary>
    public static bool CanBeAt(V1KvSnapshot snapshot, string @namespace, string location) =>
        new[] { FolderOf(snapshot, @namespace, Escape), FolderOf(snapshot, @namespace, path => path) }.Any(folder =>
            Regex.IsMatch(
                location, $@"\A{Regex.Escape(folder)}([0-9a-f]{{1,16}}/)?{Regex.Escape(snapshot.Name())}\.db\z")) &&
        (snapshot.Spec.Destination.S3 is null || !location.Contains("$(", StringComparison.Ordinal));

    public IEnumerable<string> Flags() => S3Access.Flags(_destination.S3?.Endpoint, _destination.S3?.Region);

    public IEnumerable<V1EnvVar> Variables() => S3Access.Variables(Secret);

    public IEnumerable<V1VolumeMount> Mounts(bool readOnly = false)
    {
        if (Claim is null)
            yield break;
        yield return new V1VolumeMount
        {
            Name = VolumeName,
            MountPath = MountPath,
            ReadOnlyProperty = readOnly ? true : null,
        };
    }

    public IEnumerable<V1Volume> Volumes()
    {
        if (Claim is not { } claim)
            yield break;
        yield return new V1Volume
        {
            Name = VolumeName,
            PersistentVolumeClaim = new V1PersistentVolumeClaimVolumeSource { ClaimName = claim },
        };
    }

    private static string FolderOf(V1KvSnapshot snapshot, string? @namespace, Func<string, string> escape) =>
        snapshot.Spec.Destination.S3 is { } s3
            ? $"s3://{s3.Bucket}/{escape(Below(s3.Prefix, $"{@namespace}/{snapshot.Spec.Cluster}/"))}"
            : Below(snapshot.Spec.Destination.PersistentVolumeClaim?.Path, $"{snapshot.Spec.Cluster}/");

    private static string UrlOf(V1KvSnapshot snapshot, string location) =>
        snapshot.Spec.Destination.S3 is null ? FileRoot + Escape(location) : location;

    /// <summary>Escapes only the characters that would change a URL's meaning, so that other S3 tools can use the
    /// location as it is. Kubernetes would expand <c>$(NAME)</c> in a container's arguments.</summary>
    private static string Escape(string path) =>
        string.Concat(path.Select(each => each is '%' or '#' or '?' or '\\' or '$' ? Uri.HexEscape(each) : $"{each}"));

    private static string Below(string? folder, string name) =>
        folder?.Trim('/') is { Length: > 0 } trimmed ? $"{trimmed}/{name}" : name;
}
