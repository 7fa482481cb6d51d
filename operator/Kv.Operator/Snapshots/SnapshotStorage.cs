using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Objects;

namespace Kv.Operator.Snapshots;

/// <summary>The URL, flags, variables and volume with which a kv-node pod writes, reads or deletes a snapshot.
/// </summary>
public sealed class SnapshotStorage
{
    public const string MountPath = "/snapshots";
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
        string name = $"{snapshot.Spec.Cluster}/{snapshot.Name()}.db";
        if (snapshot.Spec.Destination.S3 is { } s3)
        {
            // Earlier releases did not escape the prefix, so only the recorded URL leads to their objects.
            string url = snapshot.Status?.Location is { Length: > 0 } recorded
                ? recorded
                : $"s3://{s3.Bucket}/{Escape(Below(s3.Prefix, $"{snapshot.Namespace()}/{name}"))}";
            return new SnapshotStorage(snapshot.Spec.Destination, url, url);
        }

        string path = Below(snapshot.Spec.Destination.PersistentVolumeClaim?.Path, name);
        return new SnapshotStorage(snapshot.Spec.Destination, $"file://{MountPath}/{Escape(path)}", path);
    }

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

    /// <summary>Escapes only the characters that would change a URL's meaning, so that other S3 tools can use the
    /// location as it is. Kubernetes would expand <c>$(NAME)</c> in a container's arguments.</summary>
    private static string Escape(string path) =>
        string.Concat(path.Select(each => each is '%' or '#' or '?' or '\\' or '$' ? Uri.HexEscape(each) : $"{each}"));

    private static string Below(string? folder, string name) =>
        folder?.Trim('/') is { Length: > 0 } trimmed ? $"{trimmed}/{name}" : name;
}
