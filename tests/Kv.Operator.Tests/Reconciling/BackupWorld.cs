using System.Text;
using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Resources.MemberPods;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A cluster with daily snapshots and an archive. Its buckets accept the passwords that begin with their name,
/// and its files open only with the key for which they were written.</summary>
internal sealed class BackupWorld : IArchiverClient, IDisposable
{
    public const string Identity = "demo-backup-identity";

    /// <summary>Pairs from age-keygen, which protect nothing.</summary>
    public static readonly (string Public, string Private)[] Keys =
    [
        ("age1ne3p7cdcf2f9ctqztmcs89a8x86t525gds3ddwtqzrza3856laqqquv9e2",
            "1NXTFP5LR4HEZLCLV7AMKRRDL524CW3WEGA4K9AHP9FNSFT2HEDASUK826E"),
        ("age1nctm6nat7dn7tyym59gwswj9lf7afzupkp0mszwxn05ke66e9cjsg42vsz",
            "10N6HH279MZKSMV7DJ3F2SMLFARUWK3EMNQHSREWCPQJAUNAH9Y2QZ057TM"),
        ("age18numjz0gm2v5vjuq00fm8sp2nsp38zzk3jn4x987kjf5ympdde2qz02q7v",
            "1W8522KR820N0YJ23Z0TDFMFD95QEM6NYDY6YJ9WN4DVPM5N24STQGQSP9Y"),
    ];

    private readonly Dictionary<string, string[]> _recipients = [];
    private readonly Dictionary<string, List<KeyPeriod>> _archives = [];
    private (string Pod, string Url, string[] Recipients, bool MayWrite) _archiver = ("", "", [], false);

    public BackupWorld()
    {
        Site.ErrorOf = Run;
        SetPassword("access", "bucket");
        Hold(0);
        Site.Schedule(keepLast: 2);
        Site.Api.Change<V1KvCluster>("demo", cluster =>
            (cluster.Spec.Archive, cluster.Spec.AllowedSnapshotDestinations) = (new(), null));
        Edit(spec => (spec.Schedule, spec.Immediate) = ("0 0 * * *", true));
        EncryptFor(0);
    }

    public SnapshotHarness Site { get; } = new();

    public SnapshotScheduleSpec Spec => Site.Cluster.Spec.Snapshots!;

    public KvClusterStatus Status => Site.Cluster.Status;

    public DateTime Now => Site.Clock.GetUtcNow().UtcDateTime;

    public V1KvSnapshot[] Good =>
    [
        .. Site.Snapshots.Where(each => SnapshotReport.IsGood(each) && each.DeletionTimestamp() is null)
            .OrderBy(SnapshotReport.TimeOf),
    ];

    private ClusterLayout Layout => new(Site.Cluster, new OperatorDefaults());

    public string? ReasonOf(string type) => Site.ConditionOf(type)?.Reason;

    public bool IsTrue(string type) => Site.ConditionOf(type)?.Status == "True";

    public void Edit(Action<SnapshotScheduleSpec> change) =>
        Site.Api.Change<V1KvCluster>("demo", cluster => change(cluster.Spec.Snapshots!));

    public void EncryptFor(params int[] keys) => Edit(spec => spec.Destination.Encryption =
        keys is [] ? null : new() { Recipients = [.. keys.Select(key => Keys[key].Public)] });

    public void Hold(params int[] keys) =>
        Set(Identity, "identity", string.Concat(keys.Select(key => $"# {key}\nAGE-SECRET-KEY-{Keys[key].Private}\n")));

    public void SetPassword(string secret, string password)
    {
        Set(secret, "accessKeyId", "id");
        Set(secret, "secretAccessKey", password);
    }

    public void Set(string secret, string key, string text)
    {
        if (Find(secret) is null)
            Site.Api.Add(new V1Secret { Metadata = new() { Name = secret, NamespaceProperty = "default" } });
        Site.Api.Change<V1Secret>(
            secret, each => (each.Data ??= new Dictionary<string, byte[]>())[key] = Encoding.UTF8.GetBytes(text));
    }

    public V1Secret? Find(string? secret) => Site.Api.All<V1Secret>().FirstOrDefault(each => each.Name() == secret);

    /// <summary>Moves the credentials to another Secret.</summary>
    public void Rename(string secret)
    {
        string old = Spec.Destination.S3!.CredentialsSecret!;
        SetPassword(secret, Find(old).Text("secretAccessKey"));
        Edit(spec => spec.Destination.S3!.CredentialsSecret = secret);
        Site.Api.Remove<V1Secret>(old);
    }

    public async Task StepAsync(int count = 10, TimeSpan after = default)
    {
        Site.Clock.Advance(after);
        for (int step = 0; step < count; step++)
        {
            CollectGarbage();
            await Site.CreateArchiveReconciler(this).ReconcileAsync("default", "demo", CancellationToken.None);
            await Site.StepAsync(1);
            RunArchiver();
        }
    }

    /// <returns>Why a KvRestore of the snapshot would fail; null if it would not.</returns>
    public async Task<string?> TryRestoreAsync(V1KvSnapshot snapshot)
    {
        var prerequisites = new SnapshotPrerequisites(Site.Api);
        if (await prerequisites.FindForReadingAsync(snapshot, Layout.Spec, CancellationToken.None) is { } obstacle)
            return obstacle.Message;
        (RestoreSource? source, string? problem) =
            await new SnapshotFinder(Site.Api).FindAsync(Layout, snapshot.Name(), 0, CancellationToken.None);
        return problem ?? (Site.Kept.ContainsKey(source!.Url) ? null : "no such file") ??
            Deny(source!.Url, source.Access.Secret) ?? Decrypt(_recipients[source.Url], source.IdentitySecret);
    }

    /// <returns>Why a KvRestore of some moment since then would fail; null if none would.</returns>
    public async Task<string?> TryRestoreAsync(DateTime since)
    {
        (RestoreSource? source, string? problem) =
            await new SnapshotFinder(Site.Api).FindInArchiveAsync(Layout, new(), CancellationToken.None);
        return problem ?? Deny(source!.Url, source.Access.Secret) ??
            Replay(source!.Url, since, source.IdentitySecret) ?? Decrypt(_archiver.Recipients, source.IdentitySecret);
    }

    public Task<ArchiverReport?> AskAsync(string address, CancellationToken cancellationToken) =>
        Task.FromResult<ArchiverReport?>(_archiver.MayWrite && _archives.TryGetValue(_archiver.Url, out var keys)
            ? new() { Timeline = 1, ClusterId = "abc", From = keys[0].From, Until = Now, Keys = keys, Timelines = [] }
            : new() { Problem = _archiver.MayWrite ? null : "access denied" });

    public void Dispose() => Site.Dispose();

    private static string? FlagOf(V1Container container, string name) =>
        container.Args!.FirstOrDefault(each => each.StartsWith($"--{name}=", Ordinal))?.Split('=', 2)[1];

    private static string? SecretOf(V1Container container, string variable = "AWS_SECRET_ACCESS_KEY") =>
        container.Env!.FirstOrDefault(each => each.Name == variable)?.ValueFrom!.SecretKeyRef!.Name;

    private string? Deny(string url, string? secret) =>
        Find(secret).Text("secretAccessKey").StartsWith(url.Split('/')[2], Ordinal) ? null : "access denied";

    private string? Decrypt(IList<string> recipients, string? secret) => recipients.Count == 0 ||
        Keys.Any(key => recipients.Contains(key.Public) && Find(secret).Text("identity").Contains(key.Private, Ordinal))
            ? null
            : "no key fits";

    private string? Replay(string url, DateTime since, string? secret) => _archives.TryGetValue(url, out var keys)
        ? keys.Skip(keys.FindLastIndex(each => each.From <= since)).Max(each => Decrypt(each.Recipients, secret))
        : "no such archive";

    private string? Run(V1Container job)
    {
        string? from = FlagOf(job, "from");
        string url = FlagOf(job, "to") ?? FlagOf(job, "in") ?? FlagOf(job, "at") ?? from!;
        if (job.Args![1] is "take" or "copy")
            _recipients[url] = from is null ? FlagOf(job, "recipient")?.Split(',') ?? [] : _recipients[from];
        return Deny(url, SecretOf(job)) ?? job.Args[1] switch
        {
            "copy" => Deny(from!, SecretOf(job, "FROM_AWS_SECRET_ACCESS_KEY")),
            "verify" => Replay(url, Now, SecretOf(job, "AGE_IDENTITY")),
            _ => null,
        };
    }

    /// <summary>An archiver reads its Secret when it starts, and takes a base for new recipients a step later.
    /// </summary>
    private void RunArchiver()
    {
        V1Pod? pod = Site.Api.All<V1Pod>()
            .Where(each => each.GetLabel(ArchiverPod.Label) is not null && each.DeletionTimestamp() is null)
            .OrderBy(each => each.Status.PodIP is null).ThenBy(each => each.CreationTimestamp()).LastOrDefault();
        if (pod is not null && pod.Name() != _archiver.Pod)
        {
            V1Container run = pod.Spec.Containers![0];
            string url = FlagOf(run, "to")!;
            _archiver = (pod.Name(), url, FlagOf(run, "recipient")?.Split(',') ?? [], Deny(url, SecretOf(run)) is null);
            Site.Api.Change<V1Pod>(pod.Name(), started => started.Status.PodIP = "10.0.0.1");
        }
        else if (pod is not null && _archiver.MayWrite)
        {
            List<KeyPeriod> keys = _archives[_archiver.Url] = _archives.GetValueOrDefault(_archiver.Url) ?? [];
            if (keys is [] || !keys[^1].Recipients.SequenceEqual(_archiver.Recipients))
                keys.Add(new KeyPeriod(1, _archiver.Recipients, Now, keys.Count));
        }
    }

    private void CollectGarbage()
    {
        foreach (V1Job job in Site.Api.All<V1Job>())
        {
            if (job.CreationTimestamp()?.AddSeconds(job.Spec.TtlSecondsAfterFinished ?? 0) < Now)
                Site.Api.Remove<V1Job>(job.Name());
        }

        IReadOnlyList<V1Job> jobs = Site.Api.All<V1Job>();
        foreach (V1Pod pod in Site.Api.All<V1Pod>())
        {
            if (pod.GetLabel(ArchiverPod.Label) is null ? !jobs.Any(pod.IsOwnedBy) : pod.DeletionTimestamp() != null)
                Site.Api.Remove<V1Pod>(pod.Name());
        }
    }
}
