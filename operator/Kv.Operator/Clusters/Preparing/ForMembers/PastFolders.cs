using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Clusters.Preparing.ForMembers;

/// <summary>Chooses the backup folders that a new cluster must read before it starts, and interprets what they hold.
/// </summary>
internal sealed class PastFolders
{
    /// <summary>A snapshot is dated when its upload ends, so it has later writes than the archive only if it is
    /// clearly newer than the archive's end.</summary>
    private static readonly TimeSpan SnapshotLead = TimeSpan.FromMinutes(15);

    /// <summary>How long a Job may be unable to start before the status gives the cause.</summary>
    private static readonly TimeSpan UsualStart = TimeSpan.FromSeconds(30);

    private readonly ClusterLayout _layout;

    /// <summary>Whether a person has chosen the cluster's data, so that an unreadable folder does not hold the
    /// cluster back, unless it may have newer writes than <see cref="_own"/>.</summary>
    private readonly bool _isChosen;

    /// <summary>Whether spec.bootstrap names data from elsewhere. That is no choice against the cluster's own backups,
    /// because the field often stays in the manifest after the cluster has formed.</summary>
    private readonly bool _isImport;

    /// <summary>The cluster's own backup that spec.bootstrap names. Null if it names none, if a person has confirmed
    /// it, or if no folder can have a newer one.</summary>
    private readonly RestoreSource? _own;

    /// <param name="source">The backup that spec.bootstrap names; null if there is none, or it is not found.</param>
    /// <param name="isCopy">Whether the cluster starts from a copied volume.</param>
    public PastFolders(ClusterLayout layout, RestoreSource? source, bool isCopy)
    {
        KvClusterSpec spec = layout.Spec;
        bool isOwn = source is not null && IsInOwnFolder(layout, source);
        bool isWanted = isCopy || spec.Storage.ResumeFrom == "None";
        (_layout, _isImport) = (layout, source is not null && !isOwn && !isWanted);
        _isChosen = isWanted || (spec.Bootstrap is not null && !_isImport);
        _own = isOwn && !isWanted && !IsAlwaysNewest(layout, source!) ? source : null;

        // A chosen import may be the data of the site which has written the mark, so the mark does not concern it.
        bool readsArchive = spec.Bootstrap is null || isOwn || _isImport;
        List<PastFolder> all = [];
        if (readsArchive && layout.ArchiveDestination is { } archive)
            all.Add(new(new BackupFolder(layout, archive) { ServiceAccountName = spec.Archive!.ServiceAccountName }));
        bool readsSnapshots = !_isChosen || _own is { Archive: null };
        SnapshotDestination?[] ofSnapshots =
            readsSnapshots ? [spec.Snapshots?.Destination, spec.Snapshots?.CopyTo] : [];
        all.AddRange(ofSnapshots.OfType<SnapshotDestination>()
            .Select(each => new PastFolder(new BackupFolder(layout, each)) { HasSnapshots = true }));
        All = all;
    }

    /// <summary>The archive comes first, and the copies of the snapshots come last.</summary>
    public IReadOnlyList<PastFolder> All { get; }

    /// <param name="outcomes">The state of each folder's Job, in the order of <see cref="All"/>.</param>
    /// <param name="isLate">Whether a cluster whose data is chosen has waited long enough for its mark.</param>
    public ObservedPast Judge(IReadOnlyList<FolderOutcome?> outcomes, bool isLate)
    {
        (PastFolder Folder, FolderOutcome? Outcome)[] folders = [.. All.Zip(outcomes)];
        ArchiveResult? archive = All[0].HasSnapshots ? null : JobResult.Parse<ArchiveResult>(outcomes[0]?.Output);
        EarlierMark? mark = archive is { Replaced: true }
            ? new EarlierMark($"{All[0].Url.TrimEnd('/')}/replaced/", Stops: archive.ReplacedBy is not null)
            : null;
        bool isPending = folders.Any(each => each.Outcome?.Output is null && FailureOf(each) is null);
        (PastFolder Folder, SnapshotResult Result)? snapshot = NewestSnapshotIn(folders);
        var past = new ObservedPast
        {
            Mark = mark,
            StartCommand = Patch("merge", """{"spec":{"storage":{"resumeFrom":"None"}}}"""),
        };
        if (_isChosen && _own is null)
            return past with { IsPending = isPending && !isLate };

        // A person who has named a backup may be waiting for it, so a slow Job must not hide the command to go on.
        string? failure = folders.Select(FailureOf).FirstOrDefault(each => each is not null);
        if (_own is not null && isPending && isLate)
            (isPending, failure) = (false, failure ?? "The backup folders are still being read.");

        // A folder that cannot be read does not hide what the others hold, but it may have later writes.
        bool offersBackup = _own is null || MayBeLeftOver(_own, archive, snapshot);
        EarlierBackup? backup = offersBackup ? NewestOf(archive, snapshot) : null;
        if (backup is not null && failure is not null)
            backup = backup with { Description = $"{backup.Description}. {failure.TrimEnd('.')}" };
        return past with
        {
            IsPending = isPending,
            Failure = backup is null ? failure : null,
            Backup = backup,
            HasBootstrap = _isImport || _own is not null,
            IsImport = _isImport,
        };
    }

    private static bool IsAlwaysNewest(ClusterLayout layout, RestoreSource source) => source switch
    {
        { BucketAsOf: not null } => false,
        { Archive: { } moment } => moment == new ArchiveTarget(),
        _ => source.IsFolder && layout.ArchiveDestination is null,
    };

    /// <summary>Whether spec.bootstrap names an older backup than the newest, and may have stayed in the manifest since
    /// an earlier restore. An archive shows whether there was such a restore, but snapshots do not.</summary>
    private bool MayBeLeftOver(
        RestoreSource own, ArchiveResult? archive, (PastFolder Folder, SnapshotResult Result)? snapshot)
    {
        if (snapshot is var (folder, newest) && Leads(newest, archive) && NamesNewestIn(folder, newest, own))
            return false;
        if (archive is not { EarlierLife: { } life })
            return snapshot is not null;
        ArchiveTarget[] newestWrite = [new(), new() { Timeline = $"{life.Timeline}" }];
        bool isNewest = own.BucketAsOf is null && newestWrite.Contains(own.Archive);
        return archive.WasRestored == true && !isNewest;
    }

    private bool NamesNewestIn(PastFolder folder, SnapshotResult newest, RestoreSource source) => source.IsFolder
        ? source is { ClusterId: null, BucketAsOf: null } && IsIn(folder.Folder.Destination, _layout, source)
        : Path.GetFileName(newest.Location) == Path.GetFileName(source.Url);

    /// <summary>Whether the snapshot has later writes than the archive.</summary>
    private static bool Leads(SnapshotResult snapshot, ArchiveResult? archive) =>
        archive?.EarlierLife is null || snapshot.Time > archive.Until + SnapshotLead;

    private static bool IsInOwnFolder(ClusterLayout layout, RestoreSource source)
    {
        SnapshotDestination?[] destinations =
            [layout.ArchiveDestination, layout.Spec.Snapshots?.Destination, layout.Spec.Snapshots?.CopyTo];
        return destinations.OfType<SnapshotDestination>().Any(own => IsIn(own, layout, source));
    }

    private static bool IsIn(SnapshotDestination own, ClusterLayout layout, RestoreSource source)
    {
        var access = StoreAccess.Of(own);
        string key = source.Archive is null
            ? SnapshotStorage.FolderKeyOf(new NewestSnapshot { Destination = own }, layout)
            : SnapshotStorage.ArchiveKeyOf(own, layout.Namespace, layout.Name);
        return access.Claim == source.Access.Claim &&
            source.Url.StartsWith(VolumePreparation.UrlOf(access, key), StringComparison.Ordinal);
    }

    private static string? FailureOf((PastFolder Folder, FolderOutcome? Outcome) read)
    {
        string? cause = read.Outcome switch
        {
            { Failure: { } failure } => failure.Message,
            { Delay: { } delay } late when late.Age >= UsualStart => delay,
            { Output: { } output } when JobResult.Parse<JsonObject>(output) is null => "The Job's result is invalid",
            _ => null,
        };
        string place = FolderJobs.PlaceOf(read.Folder.Folder.Destination);
        return cause is null ? null : $"{place}cannot be read: {cause.ReplaceLineEndings(" ").TrimEnd('.')}.";
    }

    // A copy is written after its original, so it counts only if the first folder has no snapshot.
    private static (PastFolder Folder, SnapshotResult Result)? NewestSnapshotIn(
        IEnumerable<(PastFolder Folder, FolderOutcome? Outcome)> folders)
    {
        foreach ((PastFolder folder, FolderOutcome? outcome) in folders.Where(each => each.Folder.HasSnapshots))
        {
            if (JobResult.Parse<SnapshotResult>(outcome?.Output) is { Count: > 0 } result)
                return (folder, result);
        }

        return null;
    }

    private EarlierBackup? NewestOf(ArchiveResult? archive, (PastFolder Folder, SnapshotResult Result)? snapshot)
    {
        if (archive is { EarlierLife: { } life } && (snapshot is null || !Leads(snapshot.Value.Result, archive)))
        {
            return new EarlierBackup(
                $"its archive ends with revision {life.UntilRevision} at {life.Until:u}",
                $"kubectl kv restore {_layout.Name} -n {_layout.Namespace} --to latest --timeline {life.Timeline}");
        }

        if (snapshot is not var (folder, snapshots))
            return null;

        // This kind of patch replaces the whole of an earlier spec.bootstrap.
        var source = new NewestSnapshot { Destination = folder.Folder.Destination };
        var newest = new JsonObject { ["newest"] = KubernetesJson.SerializeToNode(source) };
        var bootstrap = new JsonObject { ["fromSnapshot"] = newest };
        return new EarlierBackup(
            $"its newest snapshot is {SnapshotStorage.LocationOf(snapshots.Location!)}, from {snapshots.Time:u}",
            Patch("json", $$"""[{"op":"add","path":"/spec/bootstrap","value":{{bootstrap.ToJsonString()}}}]"""));
    }

    // JSON escapes an apostrophe, so the patch cannot end the shell's quotes.
    private string Patch(string type, string json) =>
        $"kubectl patch kvcluster {_layout.Name} -n {_layout.Namespace} --field-manager=kv-admin --type {type} " +
        $"-p '{json}'";

    /// <summary>The output of <c>kv-node archive inspect</c>.</summary>
    private sealed record ArchiveResult(
        KvTimelineStatus? EarlierLife, DateTime? Until, bool? WasRestored, bool Replaced, string? ReplacedBy);

    /// <summary>The output of <c>kv-node snapshot latest</c>.</summary>
    private sealed record SnapshotResult(int Count, string? Location, DateTime? Time);
}

/// <summary>A folder that a new cluster reads before it starts: that of its archive, or one with snapshots.</summary>
internal sealed record PastFolder(BackupFolder Folder)
{
    /// <summary>The Job reads only the files' names and headers, but an archive can have millions of files.</summary>
    private static readonly TimeSpan RunMax = TimeSpan.FromHours(1);

    public bool HasSnapshots { get; init; }

    public string Url => HasSnapshots ? Folder.Url : SnapshotStorage.ArchiveUrlOf(Folder.Layout, Folder.Destination);

    /// <summary>Builds the Job that reads the folder. Its name changes with its settings and credentials, so that a
    /// correction takes effect at once.</summary>
    /// <param name="oldImage">An image that has turned out to lack the command for archives; null for none.</param>
    public async Task<V1Job> BuildJobAsync(IKubernetesClient client, string? oldImage, CancellationToken token)
    {
        // The command for archives is new in release 11, and reads the archives of all releases.
        ImageRules images = Folder.Layout.Images;
        bool isOld = images.ForJobs == oldImage || Releases.OfImage(images.ForJobs)?.Major < 11;
        string image = isOld ? images.Default : images.ForJobs;
        DestinationState state = await DestinationState.ReadAsync(client, Folder, token);
        string name = $"past-{ShortHash.Of($"{Folder.Layout.Uid} {Url} {state.Hash} {image}")}"[..12];
        if (HasSnapshots)
            return Folder.SnapshotCommand(name, "latest");

        IEnumerable<string> keys = state.Recipients.Select(each => $"--recipient={each}");
        V1Job job = Folder.Job(name, ["archive", "inspect", $"--from={Url}", .. keys]);
        V1Container container = job.Spec.Template.Spec.Containers[0];
        (container.Image, container.ImagePullPolicy) = (image, Folder.Layout.PullPolicyOf(image));
        JobDeadline.Set(job, JobDeadline.ShortStartMax, RunMax);
        return job;
    }
}
