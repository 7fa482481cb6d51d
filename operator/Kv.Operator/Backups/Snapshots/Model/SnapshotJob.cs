using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Configuration.Times;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members.EarlierReleases;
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

    /// <summary>If the Job expires before its result is read, it is recreated and finds the existing snapshot.
    /// </summary>
    private const int TakenTtlSeconds = 86_400;

    /// <summary>A failed delete Job is recreated after it expires, so this is also the retry delay.</summary>
    private const int DeletedTtlSeconds = 300;

    public static V1Job Take(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        var site = SnapshotStorage.Of(snapshot);
        string members = string.Join(',', ReadyMembers(layout.Cluster).Select(layout.ClientUrlOf));
        V1Job job = Make(snapshot, layout, site, SnapshotNames.TakeJobOf(snapshot));
        AllowForData(job, snapshot, layout);
        job.Spec.TtlSecondsAfterFinished = TakenTtlSeconds;
        V1Container container = job.Spec.Template.Spec!.Containers![0];
        container.Args =
        [
            "snapshot", "take",
            $"--endpoints={members}",
            $"--to={site.Url}",
            $"--cluster-id={layout.Cluster.Status?.ClusterId}",
            $"--scratch={ScratchFolder}",
            .. Told(snapshot, site),
            .. EncodingFlags(snapshot.Spec.Destination),
        ];
        AcceptUnconfirmed(job);
        AddLogin(job.Spec.Template.Spec, layout);
        return job;
    }

    /// <summary>Gives a pod's command the certificate and the user with which it reaches the members.</summary>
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

    /// <summary>The Job that takes the place of <see cref="Take"/> for a copy.</summary>
    public static V1Job Copy(V1KvSnapshot copy, V1KvSnapshot original, ClusterLayout layout)
    {
        (SnapshotStorage site, SnapshotStorage source) = (SnapshotStorage.Of(copy), SnapshotStorage.Of(original));
        V1Job job = Make(copy, layout, site, SnapshotNames.TakeJobOf(copy));
        AllowForData(job, copy, layout);
        job.Spec.TtlSecondsAfterFinished = TakenTtlSeconds;
        source.AddTo(job.Spec.Template, SourceFolder, "FROM_");
        job.Spec.Template.Spec!.Containers![0].Args =
        [
            "snapshot", "copy", $"--from={source.UrlAt(SourceFolder)}", $"--to={site.Url}", .. Told(copy, site),
            .. source.Access.Flags("from-"),
        ];
        return job;
    }

    public static V1Job Delete(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        var site = SnapshotStorage.Of(snapshot);
        V1Job job = Make(snapshot, layout, site, SnapshotNames.DeleteJobOf(snapshot));
        JobDeadline.Set(job, JobDeadline.ShortStartMax, runMax: DefaultDeadline);
        job.Spec.TtlSecondsAfterFinished = DeletedTtlSeconds;
        V1Container container = job.Spec.Template.Spec!.Containers![0];
        container.Args = ["snapshot", "delete", $"--at={site.Url}", .. Told(snapshot, site)];
        container.Env!.Add(new V1EnvVar { Name = "KV_SNAPSHOT_LOCK_IS_RESULT", Value = "true" });
        return job;
    }

    /// <summary>Verifies an existing file.</summary>
    public static V1Job Check(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        var site = SnapshotStorage.Of(snapshot);
        V1Job job = Make(snapshot, layout, site, SnapshotNames.CheckJobOf(snapshot));
        AllowForData(job, snapshot, layout);
        job.Spec.TtlSecondsAfterFinished = TakenTtlSeconds;
        V1Container container = job.Spec.Template.Spec.Containers[0];
        if (JobImages.HasVerifyCommand(container.Image))
        {
            container.Args = ["snapshot", "verify", $"--at={site.Url}", .. Told(snapshot, site)];
            return job;
        }

        container.Args = [.. JobPhrases.VerifyCommand(site.Url), $"--scratch={ScratchFolder}", .. Told(snapshot, site)];
        AcceptUnconfirmed(job);
        return job;
    }

    /// <summary>The members that can provide a snapshot. The Job picks the best one.</summary>
    public static IReadOnlyList<string> ReadyMembers(V1KvCluster cluster) =>
        [.. (cluster.Status?.Members ?? []).Where(member => member.Role is "Leader" or "Voter")
            .Select(member => member.Name)];

    /// <summary>How long a snapshot may wait for its prerequisites, and then for its pod.</summary>
    public static TimeSpan DeadlineOf(V1KvSnapshot snapshot) =>
        DurationText.Parse(snapshot.Spec.Deadline) ?? DefaultDeadline;

    /// <summary>The Secret with the Job's client certificate; null without TLS.</summary>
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

    /// <summary>Gives a Job that reads a whole snapshot the time for that, and keeps its node meanwhile.</summary>
    private static void AllowForData(V1Job job, V1KvSnapshot snapshot, ClusterLayout layout)
    {
        ToolJob.KeepNode(job);
        if (DurationText.Parse(snapshot.Spec.Deadline) is { } deadline)
            JobDeadline.Set(job, startMax: deadline, runMax: deadline);
        else
            JobDeadline.SetForData(job, layout.Cluster, DefaultDeadline);
    }

    // Otherwise the command keeps such a file but fails, because earlier operators take each result as verified.
    private static void AcceptUnconfirmed(V1Job job) => job.Spec.Template.Spec.Containers[0].Env.Add(
        new V1EnvVar { Name = "KV_SNAPSHOT_UNCONFIRMED_IS_RESULT", Value = "true" });

    private static string[] Told(V1KvSnapshot snapshot, SnapshotStorage site) =>
    [
        $"--owner={snapshot.Status?.Owner ?? snapshot.Uid()}", $"--message-file={MessageFile}", .. site.Access.Flags(),
    ];

    // An earlier image rejects these flags, so it cannot write a plain file by mistake.
    internal static IEnumerable<string> EncodingFlags(SnapshotDestination destination)
    {
        if (destination.Compression == SnapshotCompression.Zstd)
            yield return "--compress";
        if (destination.Encryption is { } encryption)
            yield return $"--recipient={string.Join(',', encryption.Recipients)}";
    }

    private static V1Job Make(V1KvSnapshot snapshot, ClusterLayout layout, SnapshotStorage site, string name)
    {
        V1Job job = ToolJob.Build(layout, snapshot, name, snapshot.Spec.ServiceAccountName);

        // The retries cover evictions. With a failure policy, Kubernetes would not replace a pod on a dead node.
        (job.Spec.BackoffLimit, job.Spec.PodFailurePolicy) = (RetryMax, null);
        site.AddTo(job.Spec.Template);
        return job;
    }
}
