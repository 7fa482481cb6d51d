using System.Globalization;
using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Builds the init containers that prepare a member's volume, using the kv-node image. They are idempotent, so
/// the pod can restart safely. On failure, their last log line appears in the cluster's status.</summary>
public static class VolumePreparation
{
    public const string DetachContainer = "detach";
    public const string PromoteContainer = "restore";

    private const string MessageFile = "/dev/termination-log";
    private const string SnapshotVolume = "snapshot";
    private const string SnapshotFolder = "/snapshot";
    private const string UsualLog = $"{MemberPod.DataDirectory}/member/wal";

    /// <summary>The URL of an object in a bucket, or of a file in the mounted snapshot claim.</summary>
    public static string UrlOf(StoreAccess access, string key) =>
        (access.Root ?? $"file://{SnapshotFolder}/") + Escape(key);

    /// <summary>The command that restores a member's data directory from a snapshot or an archive.</summary>
    public static List<string> RestoreArguments(ClusterLayout layout, string member, RestoreSource source)
    {
        List<string> arguments =
        [
            source.Archive is null ? "snapshot" : "archive",
            "restore",
            source is { IsFolder: true, Archive: null } ? $"--newest-in={source.Url}" : $"--from={source.Url}",
            .. source.Archive?.Flags() ?? [],
            .. MemberFlags(layout, member),
        ];
        if (source.BumpRevision > 0)
        {
            arguments.Add($"--bump-revision={source.BumpRevision.ToString(CultureInfo.InvariantCulture)}");
            arguments.Add("--mark-compacted");
        }

        if (source.Sha256 is { } hash)
            arguments.Add($"--sha256={hash}");
        if (source.ClusterId is { } id)
            arguments.Add($"--cluster-id={id}");

        // The image of an earlier release rejects this flag. It would ignore a variable, and restore the wrong files.
        if (source.BucketAsOf is { } time)
            arguments.Add($"--bucket-as-of={time}");
        return [.. arguments, .. source.Access.Flags()];
    }

    /// <summary>Restores the first member's data directory before the member starts.</summary>
    public static void Restore(V1Pod pod, ClusterLayout layout, string member, RestoreSource source)
    {
        V1Container container = Add(pod, "restore", RestoreArguments(layout, member, source));
        AddSource(pod.Metadata, pod.Spec, container, layout, source);
        PlaceLog(pod);
    }

    /// <summary>Turns a standby's data into that of the first member. It needs no access to the archive.</summary>
    public static void Promote(V1Pod pod, ClusterLayout layout, RecoveryRecord recovery)
    {
        string[] how = recovery.Seal is { } seal
            ? [$"--seal={seal}"]
            : ["--force", $"--bump-revision={SnapshotSource.DefaultBump}", "--mark-compacted"];
        string[] command =
            ["archive", "promote", .. how, .. MemberFlags(layout, recovery.Member), $"--message-file={MessageFile}"];
        V1Container step = Add(pod, PromoteContainer, [.. command]);
        V1EnvVar[] ofSwitchover = recovery.Seal is null ? [] : SwitchoverVariables(layout);
        step.Env = [.. step.Env!, .. RootLogin(layout), .. FloorOf(recovery.NewRevision), .. ofSwitchover];
        PlaceLog(pod);
    }

    /// <summary>Gives a tool's pod the volumes of a member that is not running. The log claim may stay empty, but is
    /// mounted so that it binds in the same node or zone as the data claim.</summary>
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

    /// <summary>A restore writes the log beside the database. This moves it to its own volume, if there is one.
    /// </summary>
    public static void PlaceLog(V1Pod pod)
    {
        if (HasLogVolume(pod))
            Add(pod, "place-log", ["copy", "--move", $"--data-dir={UsualLog}", $"--to={MemberPod.LogDirectory}"]);
    }

    /// <summary>Gives the container that restores the variables, the identity and the claim that it needs.</summary>
    public static void AddSource(
        V1ObjectMeta metadata, V1PodSpec pod, V1Container container, ClusterLayout layout, RestoreSource source)
    {
        container.Env = [.. container.Env!, .. source.Access.Variables()];
        if (source.IdentitySecret is { } identity)
            container.Env.Add(StoreAccess.FromSecret("AGE_IDENTITY", identity, RestoreSource.IdentityKey));
        container.Env = [.. container.Env, .. RootLogin(layout), .. FloorOf(source.NewRevision)];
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

    /// <summary>Turns the copied data of another cluster's member into that of a new cluster's first member.</summary>
    /// <param name="occasion">Makes the ID new even if the same KvCluster formed the cluster that was copied.</param>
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
        container.Env = [.. container.Env!, .. RootLogin(layout), .. FloorOf(newRevision)];
    }

    /// <summary>Backs up a member's data before it starts with --force-new-cluster.</summary>
    public static void Keep(V1Pod pod, RecoveryRecord recovery)
    {
        string number = recovery.Number.ToString(CultureInfo.InvariantCulture);
        string copy = $"{MemberPod.DataDirectory}.pre-recovery-{number}";
        Add(pod, "keep-data", ["copy", $"--data-dir={MemberPod.DataDirectory}", $"--to={copy}"]);
        if (HasLogVolume(pod))
            Add(pod, "keep-log", ["copy", $"--data-dir={MemberPod.LogDirectory}", $"--to={copy}-wal"]);
        pod.SetAnnotation(Names.Recovery, number);
        V1Container node = pod.Spec.Containers![0];
        node.Env = [.. node.Env!, .. FloorOf(recovery.NewRevision)];
    }

    /// <summary>The flags with which a tool finds the member's files.</summary>
    internal static string[] DirectoryFlags(V1Pod pod) => DirectoryFlags(HasLogVolume(pod));

    internal static string[] DirectoryFlags(bool hasLogVolume) => hasLogVolume
        ? [$"--data-dir={MemberPod.DataDirectory}", $"--wal-dir={MemberPod.LogDirectory}"]
        : [$"--data-dir={MemberPod.DataDirectory}"];

    /// <summary>A container based on the pod's kv-node container, without the server-only settings.</summary>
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

    private static string[] MemberFlags(ClusterLayout layout, string member) =>
    [
        $"--data-dir={MemberPod.DataDirectory}",
        $"--data-marker={MemberPod.HasDataFile}",
        $"--name={member}",
        $"--initial-cluster={member}={layout.PeerUrlOf(member)}",
        $"--initial-cluster-token={layout.Uid}",
        $"--initial-advertise-peer-urls={layout.PeerUrlOf(member)}",
    ];

    /// <summary>The users in restored data may not include the operator's, or may have an older password.</summary>
    private static V1EnvVar[] RootLogin(ClusterLayout layout) =>
        layout.IsAuthManaged && LoginSecret.OfOperator(layout) is { } login
            ? login.Variables("KV_RESTORE_ROOT_USER", "KV_RESTORE_ROOT_PASSWORD", isOptional: false)
            : [];

    /// <summary>These are not flags, because the image of an earlier release would reject those.</summary>
    private static V1EnvVar[] SwitchoverVariables(ClusterLayout layout) =>
    [
        new() { Name = "KV_PROMOTE_SEALED", Value = "true" },
        new() { Name = "KV_PROMOTE_LEASE_WAIT", Value = $"{layout.LeaseWaitSeconds}s" },
    ];

    private static V1EnvVar[] FloorOf(long revision) => revision > 0
        ? [new V1EnvVar { Name = RevisionFloor.Variable, Value = revision.ToString(CultureInfo.InvariantCulture) }]
        : [];

    private static bool HasLogVolume(V1Pod pod) => pod.Spec.Volumes!.Any(volume => volume.Name == "log");

    private static V1Container Add(V1Pod pod, string name, List<string> arguments)
    {
        V1Container container = Tool(pod, name, arguments);
        pod.Spec.InitContainers = [.. pod.Spec.InitContainers ?? [], container];
        return container;
    }

    private static string Escape(string path) => string.Join('/', path.Split('/').Select(Uri.EscapeDataString));
}
