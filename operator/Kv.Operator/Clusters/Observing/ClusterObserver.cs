using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Memory;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Nodes;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Clusters.Preparing;
using Kv.Operator.Members;
using Kv.Operator.Problems;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing;

/// <summary>Step 2 of a pass. Collects the observed state of a cluster for the planner. This step changes no Kubernetes
/// object and no member. It only updates what the operator remembers, such as the progress of the members. An instance
/// serves one pass.</summary>
internal sealed class ClusterObserver(
    IClusterObjects objects,
    IKubernetesClient client,
    IMemberClient calls,
    NodeZones zones,
    TimeProvider clock)
{
    private readonly ObjectFinder _finder = new(objects, client);
    private readonly ObjectInspector _inspector = new(client, zones, clock);
    private readonly MemberPoller _poller = new(client, calls, clock);

    /// <summary>Reads the present state of a cluster from Kubernetes and from its members, so that the planner can
    /// choose an action. Also notes in the operator's memory what is needed after this reconcile pass.</summary>
    /// <param name="preparation">The result of the pass's first step: the spec in force, and the certificates for calls
    /// to the members.</param>
    /// <param name="state">What the operator remembers about this cluster between passes.</param>
    public async Task<Observation> ObserveAsync(Preparation preparation, ReconcileState state, CancellationToken token)
    {
        ClusterCertificates certificates = preparation.Certificates ?? ClusterCertificates.None;
        Observation observation = await ReadAsync(preparation.Layout, preparation.Desired, certificates, state, token);

        // The operator remembers one of its own members that reaches a quorum, for later calls to the cluster. It also
        // notes that this process has now observed the cluster, and keeps figures for the status page's charts.
        state.Voter = observation.PreferredEndpoint(isOwn: true);
        state.HasLooked = true;
        state.History.Add(observation.Observed.Now, observation.Observed.Answers);
        return AddDerivedFacts(observation, preparation);
    }

    /// <summary>Collects the facts that the planner needs: the record, the pods and claims, the members' answers, and
    /// the backup to restore, if any.</summary>
    private async Task<Observation> ReadAsync(
        ClusterLayout layout,
        DesiredCluster desired,
        ClusterCertificates certificates,
        ReconcileState state,
        CancellationToken token)
    {
        ClusterRecord record = RecordConverter.Read(layout.Cluster.Status ?? new KvClusterStatus());
        FoundObjects found = await _finder.FindAsync(layout, desired, record, token);
        MemberPoll poll =
            await _poller.PollAsync(layout, desired, record, found.Pods, certificates.Trust, state.Access, token);
        (ObservedPod[] pods, ObservedVolume[] volumes) =
            await _inspector.InspectAsync(layout, desired, found, state.Starts, token);

        // Only a cluster that is being restored from a backup has a snapshot, or a problem with finding one.
        (RestoreSource? snapshot, string? snapshotProblem) =
            await new SnapshotFinder(client).FindAsync(layout, record, clock.GetUtcNow(), token);

        // Source is the state of an etcd cluster that the operator is taking over. BridgedAt says when the operator
        // last wrote the temporary Secrets that the members mount while their certificates' issuer changes.
        var observed = new ObservedCluster
        {
            Now = clock.GetUtcNow(),
            Record = record,
            HasFinalizer = layout.Cluster.HasFinalizer(Names.Finalizer),
            Pods = [.. pods.Select(pod => BootstrapCorrection.Apply(pod, found.Pods, layout, snapshot))],
            Volumes = volumes,
            LogVolumes = [.. found.LogClaims.Select(claim => ClusterLayout.MemberOfLog(claim.Name())!)],
            Members = poll.MemberList(layout),
            Answers = CountCaughtUpObservations(poll.Reports, state),
            Alarms = await _poller.ListAlarmsAsync(poll, token),
            IsAuthEnabled = poll.IsAuthEnabled,
            Source = poll.Source,
            CanVolumesGrow = await CanGrowAsync(desired, volumes, found.DataClaims, token),
            SnapshotProblem = snapshotProblem,
            BridgedAt = certificates.BridgedAt,
        };
        observed = AddMemory(observed, desired, state);
        observed = await AddTrendsAsync(observed, state, found.Pods, token);
        observed = await AddRestoresAsync(layout, observed, poll.Successor, token);
        observed = await AddRarelyNeededFactsAsync(layout, desired, observed, state, found.Pods, token);

        return new Observation(found.Pods, found.DataClaims, poll.Endpoints, observed)
        {
            Snapshot = snapshot,
            LogClaims = found.LogClaims,
            CertificatesEndAt = certificates.EndsAt,
            OtherProblems = [.. ProblemsOf(certificates, observed.Now), .. ProblemsOf(layout.Cluster)],
            AuthorityRotation = certificates.Rotation,
            AuthorityRotationOverride = certificates.Wait?.Override,
            AuthorityLoss = certificates.Loss,
            ConnectionFailures = _poller.Failures,
            IsAuthEnabled = observed.IsAuthEnabled,
            Denial = poll.Denial is null ? null : state.Access.OnDenied(layout, certificates.Trust, poll.Denial),
        };
    }

    private static Assessment[] ProblemsOf(V1KvCluster cluster) => RetiredAnnotation.IsOn(cluster)
        ? [Assessment.Problem(ObservedKinds.RecoveryRefused.Reason, RetiredAnnotation.Explain(cluster))]
        : [];

    /// <summary>An expired certificate is left out, because that problem follows from the status.</summary>
    private static Assessment[] ProblemsOf(ClusterCertificates certificates, DateTimeOffset now)
    {
        if (!(certificates.LateAt < now && now < certificates.EndsAt))
            return [];
        string message = $"A certificate of the cluster expires at {certificates.EndsAt:u}.";
        return [Assessment.Problem(ObservedKinds.CertificateExpiring.Reason, message)];
    }

    /// <summary>Adds the facts that follow from the finished observation and from the first step of the reconcile pass,
    /// such as whether the certificates are ready. Also starts or stops the timers that are saved in the status, such
    /// as the time since which a member has been unhealthy.</summary>
    private static Observation AddDerivedFacts(Observation observation, Preparation preparation)
    {
        DesiredCluster desired = preparation.Desired;
        ObservedCluster observed = observation.Observed;

        // Members that deny the operator access are not down, so the timers that lead to their replacement must not
        // start.
        bool isLockedOut = LockOut.IsLockedOut(desired, observation);
        ClusterRecord record = isLockedOut ? observed.Record : RecordTimers.Refresh(desired, observed);
        observed = observed with
        {
            Record = record,
            AreCertificatesReady = preparation.Problem is null,
            RaisesQuota = desired.Problem is null && DefaultQuota.WillRise(preparation.Layout, observed),
            AwaitsAliases = preparation.AwaitsAliases,
            AwaitedAuth = DescribeAwaitedAuth(preparation.Layout),
        };
        return observation with { Observed = observed, IsLockedOut = isLockedOut };
    }

    /// <summary>Describes the pending switch of the cluster's authentication, in words that follow "Waiting for" in the
    /// status. Returns null if spec.auth.enabled is not set, or is already in force.</summary>
    private static string? DescribeAwaitedAuth(ClusterLayout layout)
    {
        KvAuthStatus? status = layout.Cluster.Status?.Auth;
        if (layout.Spec.Auth?.Enabled is not { } isWanted || status?.Enabled == isWanted)
            return null;

        string cause = status?.Message is { } message ? $" ({message.TrimEnd('.')})" : "";
        return $"authentication to be {(isWanted ? "on" : "off")}{cause}";
    }

    /// <summary>Adds to the observed state what the operator remembers from earlier reconcile passes, above all which
    /// of their actions have failed, so that the planner does not simply repeat those actions.</summary>
    private ObservedCluster AddMemory(ObservedCluster observed, DesiredCluster desired, ReconcileState state) =>
        observed with
        {
            Refusals = state.Refusals.Recent(observed.Now),
            ResizeRefusal = state.ResizeRefusal(desired.VolumeBytes, clock),
            RefusedRollout = state.RefusedRollout,
            LeaderMoveFailures = state.LeaderMoveFailures,
            CompactionFailure = state.CompactionFailure,
            IsLastMemberPinned = state.LastMember.IsPinned,
        };

    /// <summary>Adds the facts that only a comparison with earlier passes shows: whether a member that is not ready
    /// makes progress, and how often each member has crashed recently.</summary>
    private async Task<ObservedCluster> AddTrendsAsync(
        ObservedCluster observed, ReconcileState state, IReadOnlyList<V1Pod> pods, CancellationToken token)
    {
        ObservedPod[] withProgress = await state.Progress.AddAsync(observed, pods, calls, token);
        return observed with { Pods = [.. withProgress.Select(pod => state.Crashes.Count(pod, observed.Now))] };
    }

    /// <summary>Adds the KvRestores that a user has confirmed, and the state of the successor. The successor is the
    /// first member of the restored cluster. It runs beside the old members while a recovery is in progress.</summary>
    private async Task<ObservedCluster> AddRestoresAsync(
        ClusterLayout layout, ObservedCluster observed, MemberEndpoint? successor, CancellationToken token)
    {
        // Seeding is the step of a recovery in which the successor starts from the restored data.
        if (successor is not null && observed.Record.Recovery?.Step == RecoveryStep.Seeding)
        {
            (ObservedMemberStatus? status, string? denial) =
                await _poller.AskSuccessorAsync(layout, successor, observed.Record.ClusterId, token);
            observed = observed with { Successor = status, SuccessorDenial = denial };
        }

        IReadOnlyList<V1KvRestore> restores = await objects.RestoresOfAsync(layout.Namespace, layout.Name, token);
        return observed with
        {
            Restores = RestoreReader.Confirmed(restores, layout),
            AreSurvivorsCompared =
                restores.Any(each => RestoreReader.IsComparing(each) && RestoreReader.IsAsked(each, layout)),
        };
    }

    /// <summary>Adds the facts that matter only in some situations, such as an upgrade or a change of TLS. The API
    /// server is asked for each fact only in a situation that needs it.</summary>
    private async Task<ObservedCluster> AddRarelyNeededFactsAsync(
        ClusterLayout layout,
        DesiredCluster desired,
        ObservedCluster observed,
        ReconcileState state,
        IReadOnlyList<V1Pod> pods,
        CancellationToken token)
    {
        ClusterRecord record = observed.Record;
        IEnumerable<PortUser> portUsers = observed.Answers.SelectMany(answer => answer.PortUsers ?? []);

        observed = observed with
        {
            Templates = PodTemplates.Read(layout, desired, observed, pods),
            UpgradeSnapshot = await UpgradeSnapshots.FindAsync(client, layout, desired, record, token),
            LastSnapshot = await UpgradeSnapshots.FindLastAsync(client, layout, record, token),
            PortUsers = await state.Clients.ReadAsync(
                client, layout.Namespace, portUsers, desired.Times.TrustSettling, token),
            IsSnapshotRunning = await IsSnapshotRunningAsync(layout, desired, observed, token),
        };
        var context = new PlanContext(desired, observed);
        return await PlacementReader.AddAsync(layout, context, pods, zones.Schedulable, token);
    }

    /// <summary>Whether a snapshot of the cluster is being taken or verified. Only a defragmentation waits for
    /// snapshots, so the result is false, without a request, unless a defragmentation is due.</summary>
    private async Task<bool> IsSnapshotRunningAsync(
        ClusterLayout layout, DesiredCluster desired, ObservedCluster observed, CancellationToken token)
    {
        if (MaintenanceRules.DueMember(new PlanContext(desired, observed)) is null)
            return false;

        IList<V1KvSnapshot> snapshots =
            await client.ListAsync<V1KvSnapshot>(layout.Namespace, cancellationToken: token);
        return snapshots.Where(snapshot => snapshot.Spec.Cluster == layout.Name)
            .Any(snapshot => snapshot.Status?.Phase is SnapshotReport.Running or SnapshotReport.Verifying);
    }

    /// <summary>Whether a volume is smaller than the spec asks for, and its storage class allows expansion. If the
    /// operator cannot read the storage class, it assumes that expansion is allowed.</summary>
    private async Task<bool> CanGrowAsync(
        DesiredCluster desired,
        ObservedVolume[] volumes,
        IReadOnlyList<V1PersistentVolumeClaim> claims,
        CancellationToken token)
    {
        if (!volumes.Any(volume => volume.RequestedBytes < desired.VolumeBytes))
            return false;

        string? storageClass = claims.Select(claim => claim.Spec.StorageClassName).OfType<string>().FirstOrDefault();
        return await objects.CanGrowAsync(storageClass, token) ?? true;
    }

    /// <summary>Returns each member's answer, with the number of consecutive observations in which the member has known
    /// a leader and has been close to the highest Raft index of all members.</summary>
    private ObservedMemberStatus[] CountCaughtUpObservations(IReadOnlyList<MemberReport> reports, ReconcileState state)
    {
        ulong highestIndex = reports.Count == 0 ? 0 : reports.Max(report => report.Answer.RaftIndex);
        return [.. reports.Select(report => WithCount(report.Answer))];

        ObservedMemberStatus WithCount(ObservedMemberStatus answer)
        {
            bool isCaughtUp = answer.LeaderId != 0 && highestIndex <= answer.AppliedIndex + PlanContext.LagMax;
            return answer with { CaughtUpObservations = state.CountCaughtUp(answer.Id, isCaughtUp, clock) };
        }
    }
}
