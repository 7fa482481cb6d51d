using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Adoption;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Memory;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Nodes;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Members;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing;

/// <summary>Collects the observed state of a cluster for the planner. Changes nothing.</summary>
public sealed class ClusterObserver(
    IClusterObjects objects,
    IKubernetesClient client,
    IMemberClient calls,
    NodeZones zones,
    TimeProvider clock)
{
    private readonly ConcurrentDictionary<string, ConnectionFailure> _failures = new();

    public async Task<Observation> ObserveAsync(
        ClusterLayout layout,
        DesiredCluster desired,
        ReconcileState state,
        ClusterCertificates certificates,
        CancellationToken cancellationToken)
    {
        ClusterRecord record = RecordConverter.Read(layout.Cluster.Status ?? new KvClusterStatus());
        List<V1Pod> pods = [.. await objects.PodsOfAsync(layout.Namespace, layout.Name, cancellationToken)];
        IReadOnlyList<V1PersistentVolumeClaim> claims =
            await objects.VolumesOfAsync(layout.Namespace, layout.Name, cancellationToken);
        List<V1PersistentVolumeClaim> volumes = [.. claims.Where(each => !IsLog(each))];
        await AddCopiesAsync(layout, desired, record, volumes, cancellationToken);
        await AddForeignAsync(layout, record, pods, volumes, cancellationToken);

        // Members of a cluster being deleted are not queried: deletion must not depend on them.
        IReadOnlyList<MemberEndpoint> endpoints = desired.IsDeleting
            ? []
            : await EndpointsAsync(layout, pods, certificates.Trust, state.Access, cancellationToken);
        MemberEndpoint? successor = endpoints.FirstOrDefault(each => each.Member == record.Recovery?.Successor());
        endpoints = [.. endpoints.Where(each => each != successor)];
        (MemberReport[] reports, string? denial) = await AskAsync(endpoints, record.ClusterId, cancellationToken);
        SourceObservation? source = await new AdoptionSourceReader(client, calls, state.Access)
            .LookAsync(layout, desired, record, reports, cancellationToken);
        if (source is not null)
            (endpoints, reports) = ([.. endpoints, .. source.Endpoints], [.. reports, .. source.Reports]);

        var (found, stranded) = await FindAsync(layout, desired, pods, volumes, state.Starts, cancellationToken);
        ObservedVolume[] volumesFound = await ReadAllAsync(layout, volumes, claims, stranded, cancellationToken);
        (RestoreSource? snapshot, string? problem) =
            await new SnapshotFinder(client).FindAsync(layout, record, clock.GetUtcNow(), cancellationToken);
        var observed = new ObservedCluster
        {
            Now = clock.GetUtcNow(),
            Record = record,
            HasFinalizer = layout.Cluster.HasFinalizer(Names.Finalizer),
            Pods = [.. found.Select(pod => BootstrapCorrection.Apply(pod, pods, layout, snapshot))],
            Volumes = volumesFound,
            Members = MembersOf(layout, reports),
            Answers = CountObservations(reports, state),
            Alarms = await AlarmsAsync(endpoints, reports, cancellationToken),
            CanVolumesGrow = await CanGrowAsync(desired, volumesFound, volumes, cancellationToken),
            ResizeRefusal = state.ResizeRefusal(desired.VolumeBytes, clock),
            RefusedRollout = state.RefusedRollout,
            Source = source?.Observed,
            LeaderMoveFailures = state.LeaderMoveFailures,
            CompactionFailure = state.CompactionFailure,
            SnapshotProblem = problem,
            IsLastMemberPinned = state.LastMember.IsPinned,
            LogVolumes = [.. claims.Select(each => ClusterLayout.MemberOfLog(each.Name())).OfType<string>()],
            BridgedAt = certificates.BridgedAt,
            IsAuthEnabled = denial is null ? reports.Min(report => report.IsAuthEnabled) : true,
        };
        observed = await AddTrendsAsync(observed, state, pods, cancellationToken);
        observed = await AddRestoresAsync(layout, observed, successor, cancellationToken);
        observed = await AddOnDemandAsync(layout, desired, observed, state, pods, cancellationToken);
        return new Observation(pods, volumes, endpoints, observed)
        {
            Snapshot = snapshot,
            LogClaims = [.. claims.Where(IsLog)],
            CertificatesEndAt = certificates.EndsAt,
            AuthorityRotation = certificates.Rotation,
            AuthorityLoss = certificates.Loss,
            ConnectionFailures = _failures,
            IsAuthEnabled = observed.IsAuthEnabled,
            Denial = denial is null ? null : state.Access.OnDenied(layout, certificates.Trust, denial),
        };
    }

    /// <summary>The storage class is read only if a volume must grow.</summary>
    private async Task<bool> CanGrowAsync(
        DesiredCluster desired, ObservedVolume[] found, List<V1PersistentVolumeClaim> claims, CancellationToken token)
    {
        bool mustGrow = found.Any(volume => volume.RequestedBytes < desired.VolumeBytes);
        return mustGrow && (await objects.CanGrowAsync(ClassOf(claims), token) ?? true);
    }

    private static bool IsLog(V1PersistentVolumeClaim claim) => ClusterLayout.MemberOfLog(claim.Name()) is not null;

    /// <summary>Adds what only a comparison with earlier passes shows: progress, and recent crashes.</summary>
    private async Task<ObservedCluster> AddTrendsAsync(
        ObservedCluster observed, ReconcileState state, List<V1Pod> pods, CancellationToken cancellationToken)
    {
        ObservedPod[] followed = await state.Progress.AddAsync(observed, pods, calls, cancellationToken);
        return observed with { Pods = [.. followed.Select(pod => state.Crashes.Count(pod, observed.Now))] };
    }

    /// <param name="successor">It belongs to another cluster than the members, so it is asked apart from them.</param>
    private async Task<ObservedCluster> AddRestoresAsync(
        ClusterLayout layout, ObservedCluster observed, MemberEndpoint? successor, CancellationToken cancellationToken)
    {
        // A token names a log index, so neither cluster may get the other's.
        if (successor?.Login is { Credentials: var (user, password), Spares: var spares })
            successor = successor with { Login = new MemberLogin(user, password) { Spares = spares } };
        (MemberReport? report, string? denial) = observed.Record.Recovery?.Step == RecoveryStep.Seeding &&
            successor is not null
                ? await AskAsync(successor, cancellationToken)
                : default;
        bool serves = report is { Answer.ServesReads: true, Members: [{ } only] } &&
            layout.MemberAt(only.PeerUrl) == successor!.Member && report.Answer.ClusterId != observed.Record.ClusterId;
        return observed with
        {
            Restores = RestoreReader.Confirmed(
                await objects.RestoresOfAsync(layout.Namespace, layout.Name, cancellationToken), layout),
            Successor = serves ? report!.Answer : null,
            SuccessorDenial = denial,
        };
    }

    /// <param name="all">Includes the claims for logs.</param>
    private async Task<ObservedVolume[]> ReadAllAsync(
        ClusterLayout layout,
        List<V1PersistentVolumeClaim> claims,
        IReadOnlyList<V1PersistentVolumeClaim> all,
        HashSet<string> stranded,
        CancellationToken cancellationToken)
    {
        var volumes = new List<ObservedVolume>();
        foreach (V1PersistentVolumeClaim claim in claims)
        {
            ObservedVolume volume = ObservedStateReader.Read(claim, layout);
            bool isLost = stranded.Contains(volume.Member) || (volume is not { IsOurs: true, IsRetained: true } &&
                await new LogClaims(client).IsLostAsync(layout, claim, all, cancellationToken));
            volumes.Add(isLost ? volume with { IsLost = true } : volume);
        }

        return [.. volumes];
    }

    /// <summary>Queries the members and drops responses from other clusters. A deleted pod's IP address may now belong
    /// to another cluster's member, whose member list would make ours appear removed.</summary>
    /// <param name="clusterId">0 if not yet known.</param>
    private async Task<(MemberReport[] Reports, string? Denial)> AskAsync(
        IReadOnlyList<MemberEndpoint> endpoints, ulong clusterId, CancellationToken cancellationToken)
    {
        (MemberReport? Report, string? Denial)[] answers =
            await Task.WhenAll(endpoints.Select(each => AskAsync(each, cancellationToken)));
        MemberReport[] reports =
        [
            .. answers.Select(each => each.Report).OfType<MemberReport>()
                .Where(report => clusterId == 0 || report.Answer.ClusterId == clusterId),
        ];
        IEnumerable<string?> denials = reports.Any(report => report.Members is not null)
            ? reports.Select(report => report.Denial)
            : answers.Select(each => each.Denial);
        return (reports, denials.FirstOrDefault(each => each is not null));
    }

    private async Task<(MemberReport? Report, string? Denial)> AskAsync(
        MemberEndpoint member, CancellationToken cancellationToken)
    {
        try
        {
            return (await calls.AskAsync(member, cause => _failures[member.Member] = cause, cancellationToken), null);
        }
        catch (MemberCallException exception)
        {
            return (null, exception.Message);
        }
    }

    /// <summary>Adds the facts that only some plans need.</summary>
    private async Task<ObservedCluster> AddOnDemandAsync(
        ClusterLayout layout,
        DesiredCluster desired,
        ObservedCluster observed,
        ReconcileState state,
        List<V1Pod> pods,
        CancellationToken cancellationToken)
    {
        ClusterRecord record = observed.Record;
        observed = observed with
        {
            Templates = PodTemplates.Read(layout, desired, observed, pods),
            UpgradeSnapshot = await UpgradeSnapshots.FindAsync(client, layout, desired, record, cancellationToken),
            LastSnapshot = await UpgradeSnapshots.FindLastAsync(client, layout, record, cancellationToken),
            PortUsers = await state.Clients.ReadAsync(
                client, layout.Namespace, observed.Answers, desired.Times.TrustSettling, cancellationToken),
            IsSnapshotRunning = await IsSnapshotRunningAsync(layout, desired, observed, cancellationToken),
        };
        return await PlacementReader.AddAsync(
            layout, new PlanContext(desired, observed), pods, zones.Schedulable, cancellationToken);
    }

    /// <summary>Checked only when a defragmentation is due, because nothing else waits for snapshots.</summary>
    private async Task<bool> IsSnapshotRunningAsync(
        ClusterLayout layout, DesiredCluster desired, ObservedCluster observed, CancellationToken cancellationToken)
    {
        if (MaintenanceRules.DueMember(new PlanContext(desired, observed)) is null)
            return false;
        IList<V1KvSnapshot> snapshots =
            await client.ListAsync<V1KvSnapshot>(layout.Namespace, cancellationToken: cancellationToken);
        return snapshots.Any(each => each.Spec.Cluster == layout.Name &&
            each.Status?.Phase is SnapshotReport.Running or SnapshotReport.Verifying);
    }

    /// <returns>The pods, and the members whose volumes no node can reach any more.</returns>
    private async Task<(IReadOnlyList<ObservedPod> Pods, HashSet<string> Stranded)> FindAsync(
        ClusterLayout layout,
        DesiredCluster desired,
        List<V1Pod> pods,
        List<V1PersistentVolumeClaim> volumes,
        StartDelays starts,
        CancellationToken cancellationToken)
    {
        var found = new List<ObservedPod>();
        var stranded = new HashSet<string>();
        foreach (V1Pod pod in pods)
        {
            ObservedPod read = ObservedStateReader.Read(pod, pod.Name(), layout.Uid) with
            {
                Node = pod.Spec.NodeName ?? "",
                Zone = await zones.OfAsync(pod, cancellationToken),
            };
            read = RestoredObjectReader.Add(read, pod, layout);
            if (read.Inspection is null && PeerAdmission.IsRolledOut(layout) && PeerAdmission.IsMissingIn(layout, pod))
                read = read with { Template = $"{read.Template}-any-peer" }; // makes the pod outdated
            V1PersistentVolumeClaim? claim =
                volumes.Find(each => each.Name() == ClusterLayout.VolumeNameOf(pod.Name()));
            read = await UnboundVolumes.ExplainAsync(read, claim, client, cancellationToken);
            read = await starts.ExplainAsync(read, pod, client, clock.GetUtcNow(), cancellationToken);
            read = DroppedObjects.Explain(read, pod, layout, desired);
            (bool? isStranded, DateTimeOffset? downSince) =
                await new StrandedVolumes(client, clock).FindAsync(read, pod, claim, cancellationToken);
            read = await new NodeHealth(client, clock)
                .AddAsync(read with { NodeDownSince = downSince }, pod, cancellationToken);
            if (isStranded == true)
                stranded.Add(read.Member);
            found.Add(isStranded is not null ? read : read with
            {
                ProblemText = $"{read.ProblemText} (the operator lacks permission to look up the volume's node)",
            });
        }

        return (found, stranded);
    }

    /// <summary>Finds claims with the members' names before a cluster forms. A copy from a cluster of another name has
    /// that cluster's labels.</summary>
    private async Task AddCopiesAsync(
        ClusterLayout layout,
        DesiredCluster desired,
        ClusterRecord record,
        List<V1PersistentVolumeClaim> volumes,
        CancellationToken cancellationToken)
    {
        // Without a choice in the spec, the cached pass plans an action, so a live pass follows.
        bool mustLook = objects is LiveObjects || desired.TakesCopies || desired.ResumeFrom != 0;
        if (!mustLook || desired.IsDeleting || record is not { ClusterId: 0, Members: [], Recovery: null })
            return;
        IList<V1PersistentVolumeClaim> all =
            await client.ListAsync<V1PersistentVolumeClaim>(layout.Namespace, cancellationToken: cancellationToken);
        volumes.AddRange(all.Where(claim => layout.IsMemberClaim(claim.Name()) &&
            claim.GetLabel(Names.Cluster) != layout.Name &&
            (claim.GetAnnotation(Names.InitializedFor) is not null ||
                layout.Spec.Storage.ResumeFrom == StorageSpec.Copy)));
    }

    /// <summary>Looks up conflicting pods and claims by name, because they lack the operator's labels.</summary>
    private async Task AddForeignAsync(
        ClusterLayout layout,
        ClusterRecord record,
        List<V1Pod> pods,
        List<V1PersistentVolumeClaim> volumes,
        CancellationToken cancellationToken)
    {
        foreach (MemberRecord member in record.Members)
        {
            string claimName = ClusterLayout.VolumeNameOf(member.Name);
            bool hasVolume = volumes.Any(claim => claim.Name() == claimName);
            if (!hasVolume)
            {
                AddFound(
                    volumes,
                    await client.GetAsync<V1PersistentVolumeClaim>(claimName, layout.Namespace, cancellationToken));
            }

            if (record.Hibernation?.Step != HibernationStep.Asleep && pods.All(pod => pod.Name() != member.Name))
                AddFound(pods, await client.GetAsync<V1Pod>(member.Name, layout.Namespace, cancellationToken));
        }
    }

    private static void AddFound<TEntity>(List<TEntity> to, TEntity? existing)
        where TEntity : class
    {
        if (existing is not null)
            to.Add(existing);
    }

    private async Task<List<MemberEndpoint>> EndpointsAsync(
        ClusterLayout layout, IEnumerable<V1Pod> pods, TlsCredentials? trust, OperatorLogin access,
        CancellationToken cancellationToken)
    {
        await access.RefreshAsync(client, layout, clock.GetUtcNow(), cancellationToken);
        bool usesTls = layout.TlsState.Client.UsesTls;
        if (usesTls && trust is null)
            return []; // members cannot be queried without certificates

        return
        [
            .. pods
                .Where(pod => pod.GetAnnotation(Names.ClusterUid) == layout.Uid)
                .Where(pod => !string.IsNullOrEmpty(pod.Status.PodIP) && pod.GetAnnotation(Names.Inspects) is null)
                .Where(pod => pod.DeletionTimestamp() is null || // a replaced member's pod may never end
                    layout.Cluster.Status?.Members?.Any(member => member.Name == pod.Name()) == true)
                .Select(pod => new MemberEndpoint(
                    pod.Name(),
                    new UriBuilder(layout.ClientScheme, pod.Status.PodIP, ClusterLayout.ClientPort).Uri,
                    layout.HostOf(pod.Name()))
                {
                    Trust = usesTls ? trust : null,
                    Login = access.Login,
                }),
        ];
    }

    /// <summary>The member list from the highest-term member that served a linearizable read.</summary>
    private static MemberEntry[]? MembersOf(ClusterLayout layout, IEnumerable<MemberReport> reports) =>
        reports.OrderByDescending(report => report.Answer.Term)
            .Select(report => report.Members)
            .FirstOrDefault(members => members is not null)?
            .Select(line => new MemberEntry(line.Id, NameOf(layout, line), line.PeerUrl)
            {
                IsLearner = line.IsLearner,
                HasStarted = line.Name.Length > 0,
                PublishedName = line.Name,
                OtherPeerUrls = line.OtherPeerUrls,
            })
            .ToArray();

    private static string NameOf(ClusterLayout layout, MemberListItem line) =>
        layout.MemberAt(line.PeerUrl) ?? AdoptionSourceReader.NameOf(line.Id);

    private async Task<IReadOnlyList<ObservedAlarm>> AlarmsAsync(
        IEnumerable<MemberEndpoint> endpoints,
        MemberReport[] reports,
        CancellationToken cancellationToken)
    {
        // Listing alarms writes a Raft entry, so do it only if a member reports an alarm.
        MemberReport? serving = reports.FirstOrDefault(report => report.Members is not null);
        if (serving is null || !reports.Any(report => report.HasAlarms))
            return [];

        MemberEndpoint endpoint = endpoints.First(each => each.Member == serving.Answer.Member);
        return await calls.ListAlarmsAsync(endpoint, cancellationToken);
    }

    private ObservedMemberStatus[] CountObservations(MemberReport[] reports, ReconcileState state)
    {
        ulong furthest = reports.Length == 0 ? 0 : reports.Max(report => report.Answer.RaftIndex);
        return
        [
            .. reports.Select(report => report.Answer with
            {
                CaughtUpObservations = state.CountCaughtUp(
                    report.Answer.Id,
                    report.Answer.LeaderId != 0 && furthest <= report.Answer.AppliedIndex + PlanContext.LagMax,
                    clock),
            }),
        ];
    }

    private static string? ClassOf(List<V1PersistentVolumeClaim> claims) =>
        claims.Select(claim => claim.Spec.StorageClassName).FirstOrDefault(each => each is not null);
}
