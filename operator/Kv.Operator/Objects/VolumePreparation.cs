using System.Globalization;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Planning;

namespace Kv.Operator.Objects;

/// <summary>Builds the init containers that prepare a member's volume, using the kv-node image. They are idempotent, so
/// the pod can restart safely. On failure, their last log line appears in the cluster's status.</summary>
public static class VolumePreparation
{
    private const string SnapshotVolume = "snapshot";
    private const string SnapshotFolder = "/snapshot";
    private const string UsualLog = $"{MemberPod.DataDirectory}/member/wal";

    /// <summary>The URL of an object in a bucket, or of a file in the mounted snapshot claim.</summary>
    public static string UrlOf(StoreAccess access, string key) =>
        (access.Root ?? $"file://{SnapshotFolder}/") + Escape(key);

    /// <summary>Restores the first member's data directory from a snapshot or an archive.</summary>
    public static void Restore(V1Pod pod, ClusterLayout layout, string member, RestoreSource source)
    {
        string peerUrl = layout.PeerUrlOf(member);
        List<string> arguments =
        [
            source.Archive is null ? "snapshot" : "archive",
            "restore",
            source is { IsFolder: true, Archive: null } ? $"--newest-in={source.Url}" : $"--from={source.Url}",
            .. source.Archive?.Flags() ?? [],
            $"--data-dir={MemberPod.DataDirectory}",
            $"--data-marker={MemberPod.MarkerFile}",
            $"--name={member}",
            $"--initial-cluster={member}={peerUrl}",
            $"--initial-cluster-token={layout.Uid}",
            $"--initial-advertise-peer-urls={peerUrl}",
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
        arguments.AddRange(source.Access.Flags());
        V1Container container = Add(pod, "restore", arguments);
        container.Env = [.. container.Env!, .. source.Access.Variables()];
        if (source.IdentitySecret is { } identity)
            container.Env.Add(StoreAccess.FromSecret("AGE_IDENTITY", identity, RestoreSource.IdentityKey));
        if (layout.IsAuthManaged && LoginSecret.OfOperator(layout) is { } login)
        {
            container.Env =
                [.. container.Env, .. login.Variables("KV_RESTORE_ROOT_USER", "KV_RESTORE_ROOT_PASSWORD", false)];
        }

        source.Access.Label(pod.Metadata);
        if (HasLogVolume(pod))
            Add(pod, "place-log", ["copy", "--move", $"--data-dir={UsualLog}", $"--to={MemberPod.LogDirectory}"]);
        if (source.Access.Claim is { } claim)
        {
            container.VolumeMounts!.Add(
                new V1VolumeMount { Name = SnapshotVolume, MountPath = SnapshotFolder, ReadOnlyProperty = true });
            pod.Spec.Volumes!.Add(new V1Volume
            {
                Name = SnapshotVolume,
                PersistentVolumeClaim = new() { ClaimName = claim, ReadOnlyProperty = true },
            });
        }
    }

    /// <summary>Turns the copied data of another cluster's member into that of a new cluster's first member.</summary>
    /// <param name="claimUid">Makes the ID new even if the same KvCluster formed the cluster that was copied.</param>
    public static void Detach(V1Pod pod, ClusterLayout layout, string member, string claimUid) => Add(
        pod,
        "detach",
        [
            "data",
            "detach",
            .. DirectoryFlags(pod),
            $"--name={member}",
            $"--initial-cluster-token={layout.Uid}-{claimUid}",
            $"--initial-advertise-peer-urls={layout.PeerUrlOf(member)}",
        ]);

    /// <summary>Backs up a member's data before it starts with --force-new-cluster.</summary>
    public static void Keep(V1Pod pod, RecoveryRecord recovery)
    {
        string number = recovery.Number.ToString(CultureInfo.InvariantCulture);
        string copy = $"{MemberPod.DataDirectory}.pre-recovery-{number}";
        Add(pod, "keep-data", ["copy", $"--data-dir={MemberPod.DataDirectory}", $"--to={copy}"]);
        if (HasLogVolume(pod))
            Add(pod, "keep-log", ["copy", $"--data-dir={MemberPod.LogDirectory}", $"--to={copy}-wal"]);
        pod.SetAnnotation(Names.Recovery, number);
    }

    /// <summary>The flags with which a tool finds the member's files.</summary>
    internal static string[] DirectoryFlags(V1Pod pod) => HasLogVolume(pod)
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
            Env = [.. node.Env!.Where(NodeVariables.IsForAll)],
            Resources = node.Resources,
            SecurityContext = node.SecurityContext,
            TerminationMessagePolicy = node.TerminationMessagePolicy,
            VolumeMounts = [.. node.VolumeMounts!.Where(mount => mount.Name is "data" or "log" or "tmp")],
        };
    }

    private static bool HasLogVolume(V1Pod pod) => pod.Spec.Volumes!.Any(volume => volume.Name == "log");

    private static V1Container Add(V1Pod pod, string name, List<string> arguments)
    {
        V1Container container = Tool(pod, name, arguments);
        pod.Spec.InitContainers = [.. pod.Spec.InitContainers ?? [], container];
        return container;
    }

    private static string Escape(string path) => string.Join('/', path.Split('/').Select(Uri.EscapeDataString));
}
