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

    /// <summary>A regular expression for the extensions of a snapshot's file, compressed and encrypted or
    /// not.</summary>
    internal const string AnyEnding = @"\.db(?:\.zst)?(?:\.age)?";

    private const string EscapedCharacters = @"%#?\$";
    private const string FileRoot = $"file://{MountPath}/";

    private SnapshotStorage(StoreAccess access, string location) => (Access, Location) = (access, location);

    public StoreAccess Access { get; }

    /// <summary>The URL passed to kv-node commands.</summary>
    public string Url => UrlAt(MountPath);

    /// <summary>The location that users see: the URL for a bucket, or the path within the volume for a claim.</summary>
    public string Location { get; }

    /// <summary>The file name's ending, which shows its compression and encryption.</summary>
    public string Ending => Regex.Match(Location, AnyEnding + @"\z").Value;

    /// <summary>Returns where a KvSnapshot's file is stored. The location is unique within the destination.</summary>
    public static SnapshotStorage Of(V1KvSnapshot snapshot)
    {
        // The location in the status takes precedence, because three kinds of location cannot be computed from the
        // spec: that of a file in a subfolder, that of a KvSnapshot that was copied from another namespace, and that of
        // a file from an earlier release, which did not escape the prefix.
        string location = snapshot.Status?.Location is { Length: > 0 } recorded
            ? recorded
            : LocationIn(snapshot, snapshot.Name() + EndingOf(snapshot.Spec.Destination));
        return new SnapshotStorage(StoreAccess.Of(snapshot.Spec.Destination), location);
    }

    /// <summary>Returns the folder that holds a cluster's snapshots in a destination.</summary>
    public static SnapshotStorage OfFolder(ClusterLayout layout, SnapshotDestination destination)
    {
        var access = StoreAccess.Of(destination);
        return new SnapshotStorage(access, LocationOf(access, FolderKeyOf(destination, layout.Namespace, layout.Name)));
    }

    /// <summary>Returns the path, within the bucket or volume, of the folder to search for the newest
    /// snapshot.</summary>
    public static string FolderKeyOf(NewestSnapshot newest, ClusterLayout layout) =>
        FolderKeyOf(newest.Destination, newest.Namespace ?? layout.Namespace, newest.Cluster ?? layout.Name);

    /// <summary>Returns the path, within the bucket or volume, of a cluster's snapshot folder.</summary>
    /// <param name="moment">A point in an archive to restore, which names the destination, and may name another cluster
    /// and namespace than those of <paramref name="layout"/>.</param>
    public static string FolderKeyOf(ArchiveMoment moment, ClusterLayout layout) =>
        FolderKeyOf(moment.Destination, moment.Namespace ?? layout.Namespace, moment.Cluster ?? layout.Name);

    /// <summary>Returns the path, within the bucket or volume, of the folder with a cluster's archived log. That folder
    /// is beside the snapshots' folder and not inside it, so that listings of the snapshots stay short.</summary>
    public static string ArchiveKeyOf(SnapshotDestination destination, string @namespace, string cluster) =>
        FolderKeyOf(destination, @namespace, cluster + ".archive");

    /// <summary>The URL at which a Job or the archiver pod finds a cluster's archive. The namespace and the cluster's
    /// name default to those of <paramref name="layout"/>.</summary>
    public static string ArchiveUrlOf(
        ClusterLayout layout, SnapshotDestination destination, string? @namespace = null, string? cluster = null)
    {
        var access = StoreAccess.Of(destination);
        string key = ArchiveKeyOf(destination, @namespace ?? layout.Namespace, cluster ?? layout.Name);
        return new SnapshotStorage(access, LocationOf(access, key)).Url;
    }

    /// <summary>Returns the location of a path that is relative to the snapshot folder of this KvSnapshot's
    /// cluster.</summary>
    public static string LocationIn(V1KvSnapshot snapshot, string path) => LocationOf(
        StoreAccess.Of(snapshot.Spec.Destination),
        FolderKeyOf(snapshot.Spec.Destination, snapshot.Namespace(), snapshot.Spec.Cluster) + path);

    /// <summary>Returns a location in a subfolder that is named after the cluster ID. The subfolder keeps the snapshot
    /// apart from the snapshots of other clusters with the same name.</summary>
    public static string SeparateLocationOf(V1KvSnapshot snapshot, string clusterId) =>
        LocationIn(snapshot, $"{clusterId}/{snapshot.Name()}{EndingOf(snapshot.Spec.Destination)}");

    /// <summary>Converts a URL that kv-node reports to the location shown to users.</summary>
    public static string LocationOf(string url) => url.StartsWith(FileRoot, StringComparison.Ordinal)
        ? Uri.UnescapeDataString(url[FileRoot.Length..])
        : url;

    public static string LocationOf(StoreAccess access, string key) =>
        access.Root is { } root ? root + Escape(key) : key;

    /// <summary>Whether some release of the operator could have chosen this location for the snapshot, if the snapshot
    /// was taken in the given namespace. The check keeps a forged annotation from pointing a KvSnapshot at another
    /// file.</summary>
    public static bool CanBeAt(V1KvSnapshot snapshot, string @namespace, string location)
    {
        var access = StoreAccess.Of(snapshot.Spec.Destination);
        string key = FolderKeyOf(snapshot.Spec.Destination, @namespace, snapshot.Spec.Cluster);
        string file = $"([0-9a-f]{{1,16}}/)?{Regex.Escape(snapshot.Name())}{AnyEnding}";
        string[] escapedAndUnescapedFolder = [LocationOf(access, key), access.Root + key];
        bool isInFolder =
            escapedAndUnescapedFolder.Any(folder => Regex.IsMatch(location, $@"\A{Regex.Escape(folder)}{file}\z"));

        // A bucket's location becomes a container's argument unchanged, and Kubernetes would expand $(NAME) there.
        bool wouldBeExpanded = access.Root is not null && location.Contains("$(", StringComparison.Ordinal);
        return isInFolder && !wouldBeExpanded;
    }

    /// <summary>Returns the file's URL for a pod that mounts the destination's claim at the given path. The URL of a
    /// file in a bucket does not depend on that path.</summary>
    public string UrlAt(string mountPath) => Access.Root is null ? $"file://{mountPath}/{Escape(Location)}" : Location;

    /// <summary>Gives a pod what its first container needs to reach this storage: the claim's volume, the environment
    /// variables, and the labels for a workload identity.</summary>
    /// <param name="prefix">A prefix for the variables' names, if this storage is the source of a copy. The claim is
    /// then mounted read-only.</param>
    public void AddTo(V1PodTemplateSpec pod, string mountPath = MountPath, string prefix = "")
    {
        V1Container container = pod.Spec!.Containers![0];
        container.Env = [.. Access.Variables(prefix), .. container.Env!];
        Access.Label(pod.Metadata!);
        if (Access.Claim is not { } claim)
            return;

        // An existing volume for the same claim is reused, because a pod that lists one claim twice never starts.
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
    /// location as it is. The dollar sign is escaped too, because Kubernetes would expand <c>$(NAME)</c> in a
    /// container's arguments.</summary>
    private static string Escape(string path) =>
        string.Concat(path.Select(each =>
            EscapedCharacters.Contains(each, StringComparison.Ordinal) ? Uri.HexEscape(each) : $"{each}"));
}
