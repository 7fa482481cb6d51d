using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>The URL and volume with which a kv-node pod writes, reads or deletes a snapshot.</summary>
public sealed class SnapshotStorage
{
    public const string MountPath = "/snapshots";

    /// <summary>Matches the ending of a snapshot's file name.</summary>
    internal const string AnyEnding = @"\.db(?:\.zst)?(?:\.age)?";

    private const string FileRoot = $"file://{MountPath}/";

    private SnapshotStorage(StoreAccess access, string location) => (Access, Location) = (access, location);

    public StoreAccess Access { get; }

    /// <summary>The URL passed to kv-node commands.</summary>
    public string Url => UrlAt(MountPath);

    /// <summary>The location shown to users: the URL, or the path in the volume.</summary>
    public string Location { get; }

    /// <summary>The file name's ending, which shows its compression and encryption.</summary>
    public string Ending => Regex.Match(Location, AnyEnding + @"\z").Value;

    /// <summary>Computes the snapshot's location, which is unique within its destination.</summary>
    public static SnapshotStorage Of(V1KvSnapshot snapshot)
    {
        // Only the recorded location leads to a file in a subfolder, to the file of a KvSnapshot from another
        // namespace, and to an object of an earlier release, which did not escape the prefix.
        string location = snapshot.Status?.Location is { Length: > 0 } recorded
            ? recorded
            : LocationIn(snapshot, snapshot.Name() + EndingOf(snapshot.Spec.Destination));
        return new SnapshotStorage(StoreAccess.Of(snapshot.Spec.Destination), location);
    }

    /// <summary>The folder that holds a cluster's snapshots.</summary>
    public static SnapshotStorage OfFolder(ClusterLayout layout, SnapshotDestination destination)
    {
        var access = StoreAccess.Of(destination);
        return new SnapshotStorage(access, LocationOf(access, FolderKeyOf(destination, layout.Namespace, layout.Name)));
    }

    /// <summary>The key of the folder in which to look for the newest snapshot.</summary>
    public static string FolderKeyOf(NewestSnapshot newest, ClusterLayout layout) =>
        FolderKeyOf(newest.Destination, newest.Namespace ?? layout.Namespace, newest.Cluster ?? layout.Name);

    /// <summary>The key of the snapshots' folder beside an archive.</summary>
    public static string FolderKeyOf(ArchiveMoment moment, ClusterLayout layout) =>
        FolderKeyOf(moment.Destination, moment.Namespace ?? layout.Namespace, moment.Cluster ?? layout.Name);

    /// <summary>The key of an archive's folder. It is beside the snapshots' folder, whose listings then stay short.
    /// </summary>
    public static string ArchiveKeyOf(SnapshotDestination destination, string @namespace, string cluster) =>
        FolderKeyOf(destination, @namespace, cluster + ".archive");

    /// <summary>The URL at which a Job or the archiver finds the cluster's archive.</summary>
    public static string ArchiveUrlOf(
        ClusterLayout layout, SnapshotDestination destination, string? @namespace = null, string? cluster = null)
    {
        var access = StoreAccess.Of(destination);
        string key = ArchiveKeyOf(destination, @namespace ?? layout.Namespace, cluster ?? layout.Name);
        return new SnapshotStorage(access, LocationOf(access, key)).Url;
    }

    /// <summary>The location of a path below the folder of this snapshot's cluster.</summary>
    public static string LocationIn(V1KvSnapshot snapshot, string path) => LocationOf(
        StoreAccess.Of(snapshot.Spec.Destination),
        FolderKeyOf(snapshot.Spec.Destination, snapshot.Namespace(), snapshot.Spec.Cluster) + path);

    /// <summary>The location that keeps the snapshot apart from those of other clusters with the same name.</summary>
    public static string SeparateLocationOf(V1KvSnapshot snapshot, string clusterId) =>
        LocationIn(snapshot, $"{clusterId}/{snapshot.Name()}{EndingOf(snapshot.Spec.Destination)}");

    /// <summary>Converts a URL that kv-node reports to the location shown to users.</summary>
    public static string LocationOf(string url) => url.StartsWith(FileRoot, StringComparison.Ordinal)
        ? Uri.UnescapeDataString(url[FileRoot.Length..])
        : url;

    public static string LocationOf(StoreAccess access, string key) =>
        access.Root is { } root ? root + Escape(key) : key;

    /// <summary>Whether an operator could have stored the snapshot at this location.</summary>
    public static bool CanBeAt(V1KvSnapshot snapshot, string @namespace, string location)
    {
        var access = StoreAccess.Of(snapshot.Spec.Destination);
        string key = FolderKeyOf(snapshot.Spec.Destination, @namespace, snapshot.Spec.Cluster);
        string file = $"([0-9a-f]{{1,16}}/)?{Regex.Escape(snapshot.Name())}{AnyEnding}";
        return new[] { LocationOf(access, key), access.Root + key }
                .Any(folder => Regex.IsMatch(location, $@"\A{Regex.Escape(folder)}{file}\z")) &&
            (access.Root is null || !location.Contains("$(", StringComparison.Ordinal));
    }

    /// <summary>The URL if the claim is mounted at this path.</summary>
    public string UrlAt(string mountPath) => Access.Root is null ? $"file://{mountPath}/{Escape(Location)}" : Location;

    /// <summary>Gives the pod's first container the claim, the variables and the identity that it needs.</summary>
    /// <param name="prefix">Precedes the variables of a command's second store, which is only read.</param>
    public void AddTo(V1PodTemplateSpec pod, string mountPath = MountPath, string prefix = "")
    {
        V1Container container = pod.Spec!.Containers![0];
        container.Env = [.. Access.Variables(prefix), .. container.Env!];
        Access.Label(pod.Metadata!);
        if (Access.Claim is not { } claim)
            return;

        // A pod that lists one claim twice never starts.
        V1Volume? volume = pod.Spec.Volumes!.FirstOrDefault(each => each.PersistentVolumeClaim?.ClaimName == claim);
        if (volume is null)
        {
            volume = new() { Name = mountPath[1..], PersistentVolumeClaim = new() { ClaimName = claim } };
            pod.Spec.Volumes!.Add(volume);
        }

        container.VolumeMounts!.Add(
            new() { Name = volume.Name, MountPath = mountPath, ReadOnlyProperty = prefix.Length > 0 ? true : null });
    }

    private static string EndingOf(SnapshotDestination destination) =>
        ".db" + (destination.Compression == SnapshotCompression.Zstd ? ".zst" : "") +
        (destination.Encryption is null ? "" : ".age");

    private static string FolderKeyOf(SnapshotDestination destination, string? @namespace, string cluster) =>
        AllowedDestinations.FolderOf(destination) +
        (destination.PersistentVolumeClaim is null ? $"{@namespace}/{cluster}/" : $"{cluster}/");

    /// <summary>Escapes only the characters that would change a URL's meaning, so that other S3 tools can use the
    /// location as it is. Kubernetes would expand <c>$(NAME)</c> in a container's arguments.</summary>
    private static string Escape(string path) =>
        string.Concat(path.Select(each => each is '%' or '#' or '?' or '\\' or '$' ? Uri.HexEscape(each) : $"{each}"));
}
