using System.Globalization;
using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Builds the init containers that prepare a member's volume, using the kv-node image. The containers are
/// idempotent, so the pod can restart safely. If a container fails, its last log line appears in the cluster's
/// status.</summary>
public static class VolumePreparation
{
    public const string DetachContainer = "detach";
    public const string PromoteContainer = "restore";

    private const string MessageFile = "/dev/termination-log";
    private const string SnapshotVolume = "snapshot";
    private const string SnapshotFolder = "/snapshot";
    private const string DefaultLogDirectory = $"{MemberPod.DataDirectory}/member/wal";

    /// <summary>The URL of an object in a bucket, or of a file in the mounted snapshot claim.</summary>
    public static string UrlOf(StoreAccess access, string key) =>
        (access.Root ?? $"file://{SnapshotFolder}/") + Escape(key);

    /// <summary>Returns the kv-node arguments that restore a member's data directory from a snapshot or an archive.
    /// </summary>
    public static List<string> RestoreArguments(ClusterLayout layout, string member, RestoreSource source)
    {
        // A URL that names a folder of snapshots makes kv-node look for the newest snapshot in it.
        bool searchesFolder = source is { IsFolder: true, Archive: null };
        List<string> arguments =
        [
            source.Archive is null ? "snapshot" : "archive",
            "restore",
            searchesFolder ? $"--newest-in={source.Url}" : $"--from={source.Url}",
            .. source.Archive?.Flags() ?? [],
            .. MemberFlags(layout, member),
        ];
        if (source.BumpRevision > 0)
        {
            arguments.Add($"--bump-revision={source.BumpRevision.ToString(CultureInfo.InvariantCulture)}");
            arguments.Add("--mark-compacted");
        }
        else if (source.Archive is not null)
        {
            arguments.Add("--bump-revision=0"); // Without the flag, a restore from an archive raises the revision.
        }

        if (source.Sha256 is { } hash)
            arguments.Add($"--sha256={hash}");
        if (source.ClusterId is { } id)
            arguments.Add($"--cluster-id={id}");

        // The time is passed as a flag on purpose, so that the image of an earlier release fails on it. Such an image
        // would ignore an environment variable, and would then restore the wrong versions of the files.
        if (source.BucketAsOf is { } time)
            arguments.Add($"--bucket-as-of={time}");
        return [.. arguments, .. source.Access.Flags()];
    }

    /// <summary>Adds the init container that restores the data directory of a cluster's first member before that member
    /// starts.</summary>
    public static void Restore(V1Pod pod, ClusterLayout layout, string member, RestoreSource source)
    {
        V1Container container = Add(pod, "restore", RestoreArguments(layout, member, source));
        AddSource(pod.Metadata, pod.Spec, container, layout, source);
        PlaceLog(pod);
    }

    /// <summary>Adds the init container that promotes a standby. The container turns the data on the standby's volume
    /// into the data directory of the first member. It needs no access to the archive.</summary>
    /// <param name="recovery">The record of the standby's promotion.</param>
    public static void Promote(V1Pod pod, ClusterLayout layout, RecoveryRecord recovery)
    {
        // In a switchover the source is sealed, so the standby has every write. A forced promotion may lack writes, so
        // it raises the revision and marks the history as compacted, which makes clients read their keys again.
        string[] modeFlags = recovery.Seal is { } seal
            ? [$"--seal={seal}"]
            : ["--force", $"--bump-revision={SnapshotSource.DefaultBump}", "--mark-compacted"];
        string[] command =
        [
            "archive",
            "promote",
            .. modeFlags,
            .. MemberFlags(layout, recovery.Member),
            $"--message-file={MessageFile}",
        ];
        V1Container container = Add(pod, PromoteContainer, [.. command]);
        V1EnvVar[] switchoverVariables = PromotionVariables(layout, isPlanned: recovery.Seal is not null);
        V1EnvVar[] revisionFloor = RevisionFloorVariables(recovery.NewRevision);
        container.Env =
        [
            .. container.Env!, .. RootLogin(layout), .. ArchiverLogin(layout), .. revisionFloor, .. switchoverVariables,
        ];
        PlaceLog(pod);
    }

    /// <summary>Mounts the volumes of a member that is not running into a helper pod, such as that of a restore Job.
    /// The pod may write nothing to the log claim, but mounts it anyway, so that the log claim binds in the same node
    /// or zone as the data claim.</summary>
    public static void Mount(V1PodSpec pod, ClusterLayout layout, string member)
    {
        MountClaim("data", ClusterLayout.VolumeNameOf(member), MemberPod.DataFolder);
        if (layout.Spec.Storage.Log is not null)
            MountClaim("log", ClusterLayout.LogVolumeNameOf(member), MemberPod.LogFolder);

        void MountClaim(string name, string claim, string path)
        {
            pod.Volumes!.Add(new V1Volume { Name = name, PersistentVolumeClaim = new() { ClaimName = claim } });
            pod.Containers![0].VolumeMounts!.Add(new V1VolumeMount { Name = name, MountPath = path });
        }
    }

    /// <summary>If the member has a separate volume for its write-ahead log, adds an init container that moves the log
    /// there. The move is needed because a restore writes the log beside the database.</summary>
    public static void PlaceLog(V1Pod pod)
    {
        if (HasLogVolume(pod))
        {
            Add(
                pod,
                "place-log",
                ["copy", "--move", $"--data-dir={DefaultLogDirectory}", $"--to={MemberPod.LogDirectory}"]);
        }
    }

    /// <summary>Gives a restore container what it needs to read the backup: the credentials, the private key for
    /// decryption, and the mount of the snapshot claim if the backup is on a claim. The container also gets the root
    /// login and the lowest revision for the restored data.</summary>
    public static void AddSource(
        V1ObjectMeta metadata, V1PodSpec pod, V1Container container, ClusterLayout layout, RestoreSource source)
    {
        container.Env = [.. container.Env!, .. source.Access.Variables()];
        if (source.IdentitySecret is { } identity)
            container.Env.Add(StoreAccess.FromSecret("AGE_IDENTITY", identity, RestoreSource.IdentityKey));
        container.Env = [.. container.Env, .. RootLogin(layout), .. RevisionFloorVariables(source.NewRevision)];
        source.Access.Label(metadata);
        if (source.Access.Claim is { } claim)
        {
            container.VolumeMounts!.Add(
                new V1VolumeMount { Name = SnapshotVolume, MountPath = SnapshotFolder, ReadOnlyProperty = true });
            pod.Volumes!.Add(new V1Volume
            {
                Name = SnapshotVolume,
                PersistentVolumeClaim = new() { ClaimName = claim, ReadOnlyProperty = true },
            });
        }
    }

    /// <summary>Adds the init container that turns data which was copied from another cluster's member into the data of
    /// a new cluster's first member. Such data, for example on a volume that a backup tool has restored, still has the
    /// original cluster's ID and member list.</summary>
    /// <param name="occasion">A text that becomes part of --initial-cluster-token, so that the new cluster gets a new
    /// ID even if the same KvCluster formed the cluster that was copied.</param>
    /// <param name="newRevision">The lowest revision with which the new cluster may begin; 0 for no minimum.</param>
    public static void Detach(V1Pod pod, ClusterLayout layout, string member, string occasion, long newRevision = 0)
    {
        V1Container container = Add(
            pod,
            DetachContainer,
            [
                "data",
                "detach",
                .. DirectoryFlags(pod),
                $"--name={member}",
                $"--initial-cluster-token={layout.Uid}-{occasion}",
                $"--initial-advertise-peer-urls={layout.PeerUrlOf(member)}",
            ]);
        container.Env = [.. container.Env!, .. RootLogin(layout), .. RevisionFloorVariables(newRevision)];
    }

    /// <summary>Adds the init containers that copy a surviving member's data to a backup folder on its volume, before a
    /// recovery rebuilds a cluster that has lost its quorum by starting that member with --force-new-cluster. The
    /// member also gets the lowest revision with which it may begin, if the recovery has one.</summary>
    public static void Keep(V1Pod pod, RecoveryRecord recovery)
    {
        string number = recovery.Number.ToString(CultureInfo.InvariantCulture);
        string copy = $"{MemberPod.DataDirectory}.pre-recovery-{number}";
        Add(pod, "keep-data", ["copy", $"--data-dir={MemberPod.DataDirectory}", $"--to={copy}"]);
        if (HasLogVolume(pod))
            Add(pod, "keep-log", ["copy", $"--data-dir={MemberPod.LogDirectory}", $"--to={copy}-wal"]);
        pod.SetAnnotation(Names.Recovery, number);
        V1Container node = pod.Spec.Containers![0];
        node.Env = [.. node.Env!, .. RevisionFloorVariables(recovery.NewRevision)];
    }

    /// <summary>Returns the flags that tell a kv-node subcommand where the member's database and log are.</summary>
    internal static string[] DirectoryFlags(V1Pod pod) => DirectoryFlags(HasLogVolume(pod));

    internal static string[] DirectoryFlags(bool hasLogVolume) => hasLogVolume
        ? [$"--data-dir={MemberPod.DataDirectory}", $"--wal-dir={MemberPod.LogDirectory}"]
        : [$"--data-dir={MemberPod.DataDirectory}"];

    /// <summary>Builds a container that runs a kv-node subcommand. The container copies the image, resources and data
    /// mounts of the pod's kv-node container, but not the settings that only a server needs.</summary>
    internal static V1Container Tool(V1Pod pod, string name, List<string> arguments)
    {
        V1Container node = pod.Spec.Containers![0];
        return new V1Container
        {
            Name = name,
            Image = node.Image,
            ImagePullPolicy = node.ImagePullPolicy,
            Args = arguments,
            Env = [.. NodeVariables.ForTools(node.Env!)],
            Resources = node.Resources,
            SecurityContext = node.SecurityContext,
            TerminationMessagePolicy = node.TerminationMessagePolicy,
            VolumeMounts = [.. node.VolumeMounts!.Where(mount => mount.Name is "data" or "log" or "tmp")],
        };
    }

    /// <summary>Returns the flags with which a restore, or the promotion of a standby, writes the data directory of a
    /// new cluster whose only member is the given one.</summary>
    private static string[] MemberFlags(ClusterLayout layout, string member) =>
    [
        $"--data-dir={MemberPod.DataDirectory}",
        $"--data-marker={MemberPod.HasDataFile}",
        $"--name={member}",
        $"--initial-cluster={member}={layout.PeerUrlOf(member)}",
        $"--initial-cluster-token={layout.Uid}",
        $"--initial-advertise-peer-urls={layout.PeerUrlOf(member)}",
    ];

    /// <summary>Returns the variables with which a restore writes the operator's root login into the restored data.
    /// That data may lack the operator's user, or may have an older password. Returns no variables if the operator does
    /// not manage authentication.</summary>
    private static V1EnvVar[] RootLogin(ClusterLayout layout) =>
        layout.IsAuthManaged && LoginSecret.OfOperator(layout) is { } login
            ? login.Variables("KV_RESTORE_ROOT_USER", "KV_RESTORE_ROOT_PASSWORD", isOptional: false)
            : [];

    /// <summary>Returns the variables with which a promotion writes the archiver's login into the data, which has the
    /// source's password for that user. The archive must begin under the seal, when no password can be changed.
    /// </summary>
    private static V1EnvVar[] ArchiverLogin(ClusterLayout layout) =>
        layout is { IsAuthManaged: true, ArchiveDestination: not null } && LoginSecret.OfJobs(layout) is { } login
            ? login.Variables("KV_RESTORE_ARCHIVER_USER", "KV_RESTORE_ARCHIVER_PASSWORD", isOptional: true)
            : [];

    /// <summary>Returns the settings with which a promotion starts the first member: writes stay blocked at first, and
    /// after a switchover, leases get time for their clients to move. A forced promotion blocks writes only for the
    /// sake of its archive.</summary>
    private static V1EnvVar[] PromotionVariables(ClusterLayout layout, bool isPlanned)
    {
        V1EnvVar startsSealed = new() { Name = "KV_PROMOTE_SEALED", Value = "true" };
        if (isPlanned)
            return [startsSealed, new() { Name = "KV_PROMOTE_LEASE_WAIT", Value = $"{layout.LeaseWaitSeconds}s" }];
        return layout.ArchiveDestination is null ? [] : [startsSealed];
    }

    private static V1EnvVar[] RevisionFloorVariables(long revision) => revision > 0
        ? [new V1EnvVar { Name = RevisionFloor.Variable, Value = revision.ToString(CultureInfo.InvariantCulture) }]
        : [];

    private static bool HasLogVolume(V1Pod pod) => pod.Spec.Volumes!.Any(volume => volume.Name == "log");

    /// <summary>Appends an init container that runs kv-node with the arguments, and returns that container.</summary>
    private static V1Container Add(V1Pod pod, string name, List<string> arguments)
    {
        V1Container container = Tool(pod, name, arguments);
        pod.Spec.InitContainers = [.. pod.Spec.InitContainers ?? [], container];
        return container;
    }

    private static string Escape(string path) => string.Join('/', path.Split('/').Select(Uri.EscapeDataString));
}
