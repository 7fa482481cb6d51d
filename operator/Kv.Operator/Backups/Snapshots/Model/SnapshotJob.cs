using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Configuration.Times;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Builds the Jobs that take, copy, check and delete a snapshot.</summary>
public static class SnapshotJob
{
    public const string Container = ToolPod.Container;

    public static readonly TimeSpan DefaultDeadline = TimeSpan.FromHours(1);

    private const string MessageFile = ToolPod.MessageFile;
    internal const string ScratchFolder = ToolPod.ScratchFolder;
    private const string SourceFolder = "/source";
    private const string TlsFolder = "/etc/kv/tls";
    private const string TlsVolume = "tls";

    private const int RetryMax = 3;

    /// <summary>How long Kubernetes keeps a finished Job that took, copied or checked a snapshot. If the Job expires
    /// before the operator has read its result, the operator creates it again, and it finds the existing
    /// file.</summary>
    private const int TakenTtlSeconds = 86_400;

    /// <summary>How long Kubernetes keeps a finished Job that deletes a snapshot. The operator creates a failed Job
    /// again once it has expired, so this time is also the retry delay.</summary>
    private const int DeletedTtlSeconds = 300;

    /// <summary>Builds the Job that takes a snapshot from one of the cluster's voting members, and stores it in the
    /// KvSnapshot's destination.</summary>
    public static V1Job Take(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        var storage = SnapshotStorage.Of(snapshot);
        string members = string.Join(',', ReadyMembers(layout.Cluster).Select(layout.ClientUrlOf));
        V1Job job = BuildJob(snapshot, layout, storage, SnapshotNames.TakeJobOf(snapshot));
        AllowForData(job, snapshot);
        job.Spec.TtlSecondsAfterFinished = TakenTtlSeconds;
        V1Container container = job.Spec.Template.Spec!.Containers![0];
        container.Args =
        [
            "snapshot", "take",
            $"--endpoints={members}",
            $"--to={storage.Url}",
            $"--cluster-id={layout.Cluster.Status?.ClusterId}",
            $"--scratch={ScratchFolder}",
            .. SharedFlags(snapshot, storage),
            .. EncodingFlags(snapshot.Spec.Destination),
        ];
        AcceptUnconfirmed(job);
        AddLogin(job.Spec.Template.Spec, layout);
        return job;
    }

    /// <summary>Adds the client certificate and the user's login that a pod's first container needs to call the
    /// cluster's members.</summary>
    internal static void AddLogin(V1PodSpec pod, ClusterLayout layout)
    {
        V1Container container = pod.Containers![0];
        if (LoginSecret.OfJobs(layout) is { } login)
        {
            bool isOptional = login.IsGenerated && !layout.IsAuthManaged;
            container.Env = [.. container.Env!, .. login.Variables("ETCDCTL_USER", "ETCDCTL_PASSWORD", isOptional)];
        }

        if (TlsSecretOf(layout) is not { } tls)
            return;
        container.Args =
        [
            .. container.Args!,
            $"--cacert={TlsFolder}/ca.crt", $"--cert={TlsFolder}/tls.crt", $"--key={TlsFolder}/tls.key",
        ];
        container.VolumeMounts!.Add(new() { Name = TlsVolume, MountPath = TlsFolder, ReadOnlyProperty = true });
        pod.Volumes!.Add(new V1Volume
        {
            Name = TlsVolume,
            Secret = new V1SecretVolumeSource { SecretName = tls, DefaultMode = 0x1A0 /* 0640 */ },
        });
    }

    /// <summary>Builds the Job that copies an existing snapshot's file to another destination. A KvSnapshot with
    /// <c>spec.copyOf</c> gets this Job instead of one that takes a new snapshot from the members.</summary>
    /// <param name="copy">The KvSnapshot with <c>spec.copyOf</c>. It owns the Job, and names the destination to write
    /// to.</param>
    /// <param name="original">The KvSnapshot that <c>spec.copyOf</c> names, whose file is read.</param>
    /// <param name="layout">The names and settings of the cluster, from which the Job's pod is built.</param>
    public static V1Job Copy(V1KvSnapshot copy, V1KvSnapshot original, ClusterLayout layout)
    {
        (SnapshotStorage storage, SnapshotStorage source) = (SnapshotStorage.Of(copy), SnapshotStorage.Of(original));
        V1Job job = BuildJob(copy, layout, storage, SnapshotNames.TakeJobOf(copy));
        AllowForData(job, copy);
        job.Spec.TtlSecondsAfterFinished = TakenTtlSeconds;
        source.AddTo(job.Spec.Template, SourceFolder, "FROM_");
        job.Spec.Template.Spec!.Containers![0].Args =
        [
            "snapshot", "copy", $"--from={source.UrlAt(SourceFolder)}", $"--to={storage.Url}",
            .. SharedFlags(copy, storage),
            .. source.Access.Flags("from-"),
        ];
        return job;
    }

    /// <summary>Builds the Job that deletes a snapshot's file. If the bucket still locks the file, the Job reports that
    /// as its result instead of failing.</summary>
    public static V1Job Delete(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        var storage = SnapshotStorage.Of(snapshot);
        V1Job job = BuildJob(snapshot, layout, storage, SnapshotNames.DeleteJobOf(snapshot));
        JobDeadline.Set(job, JobDeadline.ShortStartMax, runMax: DefaultDeadline);
        job.Spec.TtlSecondsAfterFinished = DeletedTtlSeconds;
        V1Container container = job.Spec.Template.Spec!.Containers![0];
        container.Args = ["snapshot", "delete", $"--at={storage.Url}", .. SharedFlags(snapshot, storage)];
        container.Env!.Add(new V1EnvVar { Name = "KV_SNAPSHOT_LOCK_IS_RESULT", Value = "true" });
        return job;
    }

    /// <summary>Builds the Job that verifies a snapshot's existing file.</summary>
    public static V1Job Check(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        var storage = SnapshotStorage.Of(snapshot);
        V1Job job = BuildJob(snapshot, layout, storage, SnapshotNames.CheckJobOf(snapshot));
        AllowForData(job, snapshot);
        job.Spec.TtlSecondsAfterFinished = TakenTtlSeconds;
        V1Container container = job.Spec.Template.Spec.Containers[0];
        container.Args = ["snapshot", "verify", $"--at={storage.Url}", .. SharedFlags(snapshot, storage)];

        // A restored cluster can name an image that lacks this command, and a failed check is final.
        if (Releases.IsRetired(container.Image!))
        {
            container.Image = layout.Images.Default;
            container.ImagePullPolicy = layout.PullPolicyOf(container.Image);
        }

        return job;
    }

    /// <summary>Returns the names of the members that can provide a snapshot, which are those that the status shows as
    /// the leader or a voter. The snapshot's Job picks the best of them.</summary>
    public static IReadOnlyList<string> ReadyMembers(V1KvCluster cluster) =>
        [.. (cluster.Status?.Members ?? []).Where(member => member.Role is "Leader" or "Voter")
            .Select(member => member.Name)];

    /// <summary>How long a snapshot may wait for its prerequisites. The same limit then applies to the wait for its
    /// Job's pod.</summary>
    public static TimeSpan DeadlineOf(V1KvSnapshot snapshot) =>
        DurationText.Parse(snapshot.Spec.Deadline) ?? DefaultDeadline;

    /// <summary>Returns the name of the Secret with a Job's client certificate, or null if clients use no
    /// TLS.</summary>
    public static string? TlsSecretOf(ClusterLayout layout) => layout.Tls?.Client switch
    {
        _ when !layout.TlsState.Client.UsesTls => null,
        null => null,
        { SnapshotUser: { } user } => layout.TlsSecretOf(user),
        { Issuer: CertificateIssuer.Secret } => layout.TlsState.Client.MountsBridge
            ? layout.BridgeSecretOf(TlsPort.Client)
            : layout.ClientTlsSecret,
        _ => layout.UserTlsSecret,
    };

    /// <summary>Gives a Job that reads a whole snapshot a deadline that is long enough, and asks autoscalers not to
    /// remove the Job's node while it runs.</summary>
    private static void AllowForData(V1Job job, V1KvSnapshot snapshot)
    {
        ToolJob.KeepNode(job);
        if (DurationText.Parse(snapshot.Spec.Deadline) is { } deadline)
            JobDeadline.Set(job, startMax: deadline, runMax: deadline);
        else
            JobDeadline.SetForData(job);
    }

    /// <summary>Makes the Job succeed if its snapshot is complete but no member has confirmed the hash. Without this
    /// variable, kv-node keeps such a file but exits with an error, because a script would take every success
    /// for a verified snapshot.</summary>
    private static void AcceptUnconfirmed(V1Job job) => job.Spec.Template.Spec.Containers[0].Env.Add(
        new V1EnvVar { Name = "KV_SNAPSHOT_UNCONFIRMED_IS_RESULT", Value = "true" });

    /// <summary>Returns the flags that all Jobs on a snapshot's file need. The owner is the UID of the KvSnapshot that
    /// wrote the file, and keeps a Job from changing another KvSnapshot's file.</summary>
    private static string[] SharedFlags(V1KvSnapshot snapshot, SnapshotStorage storage) =>
    [
        $"--owner={snapshot.Status?.Owner ?? snapshot.Uid()}",
        $"--message-file={MessageFile}",
        .. storage.Access.Flags(),
    ];

    /// <summary>Returns the flags that compress and encrypt a backup. An image that predates these features rejects the
    /// flags, so it cannot write an unencrypted file by mistake.</summary>
    internal static IEnumerable<string> EncodingFlags(SnapshotDestination destination)
    {
        if (destination.Compression == SnapshotCompression.Zstd)
            yield return "--compress";
        if (destination.Encryption is { } encryption)
            yield return $"--recipient={string.Join(',', encryption.Recipients)}";
    }

    /// <summary>Builds the part that all Jobs on a snapshot's file share: the KvSnapshot as the owner, the retries, and
    /// the access to the destination. The caller adds the command.</summary>
    private static V1Job BuildJob(V1KvSnapshot snapshot, ClusterLayout layout, SnapshotStorage storage, string name)
    {
        V1Job job = ToolJob.Build(layout, snapshot, name, snapshot.Spec.ServiceAccountName);

        // The Job's retries also cover evicted pods. The Job has no pod failure policy, because with such a policy
        // Kubernetes would not replace a pod on a dead node.
        (job.Spec.BackoffLimit, job.Spec.PodFailurePolicy) = (RetryMax, null);
        storage.AddTo(job.Spec.Template);
        return job;
    }
}
