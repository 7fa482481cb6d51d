using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Backups.Snapshots;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Runs the snapshot and schedule reconcilers against simulated Jobs, pods and storage in one thread. A
/// crashed operator is replaced by a new one with no in-memory state.</summary>
internal sealed class SnapshotHarness : IDisposable
{
    private readonly Dictionary<string, DateTimeOffset> _times = [];
    private SnapshotReconciler _snapshots;
    private ScheduleReconciler _schedules;

    public SnapshotHarness(SnapshotScheduleSpec? schedule = null)
    {
        Api = new MemoryApi(CallFaultInjector, Clock);
        Api.Add(new V1KvCluster
        {
            Metadata = new V1ObjectMeta { Name = "demo", NamespaceProperty = "default", Uid = "u-1" },
            Spec = new KvClusterSpec { Snapshots = schedule, AllowedSnapshotDestinations = [ToS3()] },
            Status = new KvClusterStatus
            {
                ClusterId = "abc",
                Members = [new KvMemberStatus { Name = "demo-0", Role = "Leader" }],
            },
        });
        (_snapshots, _schedules) = Reconcilers();
    }

    /// <summary>Adds snapshots to the world of a cluster.</summary>
    public SnapshotHarness(Harness world)
    {
        (Api, CallFaultInjector, Clock) = (world.Api, world.CallFaultInjector, world.Clock);
        (_snapshots, _schedules) = Reconcilers();
    }

    /// <summary>Null while the operator uses finalizers.</summary>
    public WatchedDeletions? Deletions { get; private set; }

    public CallFaultInjector CallFaultInjector { get; } = new();

    public ManualTime Clock { get; } = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));

    public MemoryApi Api { get; }

    public List<string> Events { get; } = [];

    public FailedDeletions FailedDeletions => field ??= new(new Listener(Events), Clock);

    public int Deaths { get; private set; }

    /// <summary>The stored files: maps each URL to its owner.</summary>
    public Dictionary<string, string> Kept { get; } = [];

    /// <summary>Every file ever written.</summary>
    public List<string> Written { get; } = [];

    /// <summary>Every Job that has run.</summary>
    public List<V1Job> Ran { get; } = [];

    /// <summary>The result of <c>snapshot check</c>.</summary>
    public string MissingRights { get; set; } = "{}";

    public string MarkResult { get; set; } = """{"stops":true}""";

    /// <summary>The result of <c>archive verify</c>.</summary>
    public string ArchiveResult { get; set; } = """{"timeline":1,"revision":41,"keys":7,"leases":2}""";

    /// <summary>Until then, the bucket reveals a lock on new files and rejects all deletions.</summary>
    public DateTimeOffset? LockedUntil { get; set; }

    /// <summary>Whether a member confirms the hash of a new snapshot.</summary>
    public bool Confirms { get; set; } = true;

    /// <summary>If set, Jobs fail.</summary>
    public bool DoJobsFail { get; set; }

    /// <summary>Returns the error with which a Job's container fails, or null.</summary>
    public Func<V1Container, string?> ErrorOf { get; set; } = _ => null;

    /// <summary>If set, the Jobs that test, list or search a folder end without a result.</summary>
    public bool DoFolderJobsCrash { get; set; }

    /// <summary>If set, Jobs get no pod.</summary>
    public bool AreJobsStuck { get; set; }

    public Func<V1PodSpec, bool> CannotStart { get; set; } = _ => false;

    /// <summary>If set, pods get a container that never exits, so their Jobs never end.</summary>
    public bool HasSidecar { get; set; }

    public IReadOnlyList<V1KvSnapshot> Snapshots => Api.All<V1KvSnapshot>();

    public V1KvSnapshot Only => Assert.Single(Snapshots);

    public V1KvCluster Cluster => Api.All<V1KvCluster>()[0];

    public V1Condition? ConditionOf(string type) =>
        Cluster.Status.Conditions?.FirstOrDefault(each => each.Type == type);

    /// <summary>Replaces the KvCluster with a new object that resumes the same cluster.</summary>
    public void Recreate(string uid) => Api.Add(new V1KvCluster
    {
        Metadata = new V1ObjectMeta { Name = "demo", NamespaceProperty = "default", Uid = uid },
        Spec = Cluster.Spec,
        Status = new KvClusterStatus { ClusterId = Cluster.Status.ClusterId, Members = Cluster.Status.Members },
    });

    /// <summary>Replaces the KvCluster with one that has formed a new cluster, with the ID that etcd derives.</summary>
    [System.Diagnostics.CodeAnalysis.SuppressMessage("Security", "CA5350", Justification = "etcd uses SHA-1.")]
    public void Form(string uid)
    {
        Recreate(uid);
        byte[] seed = Encoding.UTF8.GetBytes($"http://demo-0.demo-peers.default.svc.cluster.local:2380{uid}");
        ulong id = BinaryPrimitives.ReadUInt64BigEndian(SHA1.HashData(SHA1.HashData(seed).AsSpan(0, 8)));
        Api.Change<V1KvCluster>("demo", cluster => cluster.Status.ClusterId = $"{id:x}");
    }

    /// <summary>Schedules hourly snapshots to S3.</summary>
    public void Schedule(int keepLast) => Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots =
        new() { Schedule = "0 * * * *", Destination = ToS3(), Retention = new() { KeepLast = keepLast } });

    public async Task HoursAsync(int count)
    {
        await StepAsync();
        for (int hour = 0; hour < count; hour++)
        {
            Clock.Advance(TimeSpan.FromHours(1));
            await StepAsync(20);
        }
    }

    public void AddSnapshot(
        SnapshotDestination destination, SnapshotDeletion deletion = SnapshotDeletion.Retain, string name = "one") =>
        Api.Add(new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = "default" },
            Spec = new KvSnapshotSpec { Cluster = "demo", Destination = destination, DeletionPolicy = deletion },
        });

    public void AddClaim() => Api.Add(new V1PersistentVolumeClaim
    {
        Metadata = new V1ObjectMeta { Name = "backups", NamespaceProperty = "default" },
    });

    /// <summary>Adds the credentials for <see cref="ToS3"/>.</summary>
    public void AddSecret() => Api.Add(new V1Secret
    {
        Metadata = new V1ObjectMeta { Name = "access", NamespaceProperty = "default" },
        Data = new Dictionary<string, byte[]> { ["accessKeyId"] = [1], ["secretAccessKey"] = [2] },
    });

    public static SnapshotDestination ToClaim() =>
        new() { PersistentVolumeClaim = new ClaimDestination { ClaimName = "backups" } };

    public static SnapshotDestination ToS3() =>
        new() { S3 = new S3Destination { Bucket = "bucket", CredentialsSecret = "access" } };

    /// <summary>Replaces the operator with a new process that watches for deletions.</summary>
    public void StartWatching()
    {
        Deletions = new WatchedDeletions(Api, FailedDeletions, Clock);
        (_snapshots, _schedules) = Reconcilers();
    }

    /// <summary>Runs several rounds of reconciles and simulation ticks.</summary>
    public async Task StepAsync(int count = 12)
    {
        for (int step = 0; step < count; step++)
        {
            if (Deletions is not null)
                await PassAsync(Deletions.StepAsync);
            await PassAsync(() => _schedules.ReconcileAsync("default", "demo", CancellationToken.None));
            foreach (V1KvSnapshot snapshot in Snapshots)
                await PassAsync(() => _snapshots.ReconcileAsync("default", snapshot.Name(), CancellationToken.None));
            RunJobs();
            Clock.Advance(TimeSpan.FromSeconds(1));
        }
    }

    /// <summary>Starts the containers that could not start. They then run without an end.</summary>
    public void StartContainers()
    {
        var running = new V1ContainerState { Running = new() { StartedAt = Clock.GetUtcNow().UtcDateTime } };
        foreach (V1Pod pod in Api.All<V1Pod>().Where(pod => pod.Status.ContainerStatuses[0].State.Waiting is not null))
            Api.Change<V1Pod>(pod.Name(), changed => changed.Status.ContainerStatuses[0].State = running);
    }

    /// <summary>Deletes a KvSnapshot as a user would.</summary>
    public void Delete(string name)
    {
        if (Snapshots.Single(each => each.Name() == name).Metadata.Finalizers is { Count: > 0 })
            Api.MarkDeleted<V1KvSnapshot>(name);
        else
            Api.Remove<V1KvSnapshot>(name);
    }

    /// <summary>Deletes an automatic KvSnapshot, and asks for the deletion of its file.</summary>
    public void DeleteWithFile(string name)
    {
        Api.Change<V1KvSnapshot>(name, snapshot => snapshot.SetAnnotation(SnapshotNames.DeleteFile, "true"));
        Delete(name);
    }

    public void Dispose() => Api.Dispose();

    private async Task PassAsync(Func<Task> pass)
    {
        try
        {
            await pass();
        }
        catch (OperatorDiedException)
        {
            Deaths++;
            (_snapshots, _schedules) = Reconcilers();
        }
        catch (Exception exception) when (exception is KubernetesException or HttpRequestException or TimeoutException)
        {
            // The work queue would retry.
        }
    }

    private (SnapshotReconciler Snapshots, ScheduleReconciler Schedules) Reconcilers()
    {
        FailedDeletions events = FailedDeletions;
        return (new SnapshotReconciler(Api, events, new OperatorDefaults(), Clock) { Deletions = Deletions?.Watch },
            new ScheduleReconciler(Api, events, new OperatorDefaults(), Clock));
    }

    public ArchiveReconciler CreateArchiveReconciler(IArchiverClient archivers, FleetPace? pace = null) =>
        new(Api, archivers, new Listener(Events), new OperatorDefaults { Pace = pace ?? FleetPace.Usual }, Clock);

    public void RunJobs()
    {
        foreach (V1Job job in Api.All<V1Job>().Where(job => !SimulatedRestores.IsOfRestore(job)))
        {
            bool hasPod = Api.All<V1Pod>().Any(pod => pod.IsOwnedBy(job));
            if (SimulatedFolders.Reads(job))
                continue;
            if (!AreJobsStuck && !hasPod && job.Status?.Conditions is not { Count: > 0 })
                Run(job);
        }
    }

    private void Run(V1Job job)
    {
        if (CannotStart(job.Spec.Template.Spec))
        {
            V1Pod stuck = PodOf(job, "", fails: false);
            stuck.Status.ContainerStatuses![0].State = new() { Waiting = new() { Reason = "CreateContainerError" } };
            Api.Add(stuck);
            return;
        }

        IList<string> args = job.Spec.Template.Spec!.Containers![0].Args!;
        static bool IsAfter(string flag) => flag.StartsWith("--after=", StringComparison.Ordinal);
        Ran.Add(job);
        string? error = DoJobsFail ? "the disk is on fire" : ErrorOf(job.Spec.Template.Spec.Containers[0]);
        string message = error is not null ? Error(error) : args[1] switch
        {
            "take" => Take(ValueOf(args, "--to"), ValueOf(args, "--owner"), hasEndpoints: true),
            "verify" when args[0] == "snapshot" => Verify(ValueOf(args, "--at"), ValueOf(args, "--owner")),
            "latest" or "check" or "list" when DoFolderJobsCrash => "Segmentation fault",
            "copy" => Take(ValueOf(args, "--to"), ValueOf(args, "--owner"), Kept.ContainsKey(ValueOf(args, "--from"))),
            "verify" => ArchiveResult,
            "mark-replaced" => MarkResult,
            "check" => MissingRights,
            "list" => List(ValueOf(args, "--in"), args.Any(IsAfter) ? ValueOf(args, "--after") : ""),
            "latest" => Latest(ValueOf(args, "--in"), ValueOf(args, "--before")),
            _ => Remove(ValueOf(args, "--at"), ValueOf(args, "--owner")),
        };
        bool fails = !message.StartsWith('{') || message.StartsWith("{\"error\"", StringComparison.Ordinal);

        V1Pod pod = PodOf(job, message, fails);
        if (HasSidecar)
            pod.Status.ContainerStatuses!.Insert(0, new() { Name = "istio-proxy", State = new() { Running = new() } });
        Api.Add(pod);
        if (HasSidecar)
            return;
        Api.Change<V1Job>(job.Name(), done => done.Status = new V1JobStatus
        {
            Conditions = [new V1JobCondition { Type = fails ? "Failed" : "Complete", Status = "True" }],
        });
    }

    private static string Error(string text) => $$"""{"error":"{{text}}"}""";

    private string Verify(string url, string owner) => Kept.GetValueOrDefault(url) switch
    {
        null => """{"error":"not there","reason":"FileMissing"}""",
        _ => Take(url, owner, hasEndpoints: false),
    };

    private string Take(string url, string owner, bool hasEndpoints)
    {
        if (Kept.TryGetValue(url, out string? other) && other != owner)
        {
            string error = $"{url} already exists and belongs to {other}, so it was not overwritten or deleted.";
            return $$"""{"error":"{{error}}","reason":"OtherOwner","owner":"{{other}}"}""";
        }

        if (!hasEndpoints && other is null)
            return Error("no member responded at ; check the endpoints and the TLS settings");
        if (Kept.TryAdd(url, owner))
        {
            Written.Add(url);
            _times[url] = Clock.GetUtcNow();
        }

        string verified = JsonSerializer.Serialize(Confirms);
        return $$"""{"revision":7,"size":512,"sha256":"ab","verified":{{verified}},"lockedUntil":{{Lock}}}""";
    }

    private string Remove(string url, string owner)
    {
        if (LockedUntil > Clock.GetUtcNow())
            return $$"""{"locked":true,"lockedUntil":{{Lock}}}""";
        if (Kept.GetValueOrDefault(url) == owner)
            Kept.Remove(url);
        return "{}";
    }

    private string Lock => JsonSerializer.Serialize(LockedUntil);

    private string List(string folder, string after)
    {
        const int PageSize = 2;
        string[] urls =
        [
            .. Kept.Keys.Where(url => url.StartsWith(folder, StringComparison.Ordinal))
                .Where(url => string.CompareOrdinal(url, folder + after) > 0).Order(StringComparer.Ordinal),
        ];
        return JsonSerializer.Serialize(new
        {
            more = urls.Length > PageSize,
            entries = urls.Take(PageSize).Select(url => new
            {
                path = url[folder.Length..],
                state = "verified",
                time = _times[url],
                size = 512,
                revision = 7,
                sha256 = "ab",
                owner = Kept[url],
            }),
        });
    }

    private string Latest(string folder, string before)
    {
        var limit = DateTimeOffset.Parse(before, CultureInfo.InvariantCulture);
        string[] urls =
            [.. Kept.Keys.Where(url => url.StartsWith(folder, StringComparison.Ordinal) && _times[url] < limit)];
        return $$"""{"count":{{urls.Length}},"location":"{{urls.MaxBy(url => _times[url])}}"}""";
    }

    private static V1Pod PodOf(V1Job job, string message, bool fails) => new()
    {
        Metadata = new V1ObjectMeta
        {
            Name = $"{job.Name()}-pod",
            NamespaceProperty = "default",
            Labels = job.Spec.Template.Metadata!.Labels,
            OwnerReferences = [job.MakeOwnerReference()],
        },
        Status = new V1PodStatus
        {
            ContainerStatuses =
            [
                new V1ContainerStatus
                {
                    Name = SnapshotJob.Container,
                    State = new V1ContainerState
                    {
                        Terminated = new V1ContainerStateTerminated
                        {
                            ExitCode = fails ? 1 : 0, Message = message,
                        },
                    },
                },
            ],
        },
    };

    private static string ValueOf(IList<string> args, string flag) =>
        args.Single(each => each.StartsWith(flag + "=", StringComparison.Ordinal))[(flag.Length + 1)..];

    private sealed class Listener(List<string> heard) : ISnapshotEvents
    {
        public void Publish(
            k8s.IKubernetesObject<V1ObjectMeta> about, bool isWarning, string reason, string message) =>
            heard.Add($"{reason} {message}");
    }
}
