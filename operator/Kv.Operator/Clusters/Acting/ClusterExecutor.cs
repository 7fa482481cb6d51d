using System.Globalization;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Memory;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Preparing;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Members;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Clusters.Acting;

/// <summary>Carries out the plan's actions. An action may be repeated after an operator crash, so "already exists" and
/// "not found" count as success. Preconditions ensure that only the observed objects are modified.</summary>
public sealed class ClusterExecutor(IKubernetesClient client, IMemberClient calls)
{
    private readonly DefaultMemory _memory = new(client);
    private readonly LogClaims _logs = new(client);
    private readonly PodPlacer _placer = new(client);

    /// <exception cref="KubernetesException">The API server rejected the action; the next reconcile plans again.
    /// </exception>
    /// <exception cref="MemberCallException">The cluster rejected the action; the next reconcile plans again.
    /// </exception>
    public Task DoAsync(
        ClusterLayout layout,
        Observation observation,
        ReconcileState state,
        ClusterAction action,
        CancellationToken cancellationToken) => action switch
        {
            ClusterAction.AddFinalizer => SetFinalizerAsync(layout, isWanted: true, cancellationToken),
            ClusterAction.RemoveFinalizer => SetFinalizerAsync(layout, isWanted: false, cancellationToken),
            ClusterAction.CreateVolume create => CreateVolumeAsync(layout, observation, create, cancellationToken),
            ClusterAction.MarkVolume mark => ChangeVolumeAsync(
                layout, mark.Member, mark.Uid, claim => MarkVolume(layout, claim, mark.ClusterId), cancellationToken),
            ClusterAction.GrowVolume grow => ChangeVolumeAsync(
                layout, grow.Member, grow.Uid, claim => Grow(layout, claim), cancellationToken),
            ClusterAction.RetainVolume retain => ChangeVolumeAsync(
                layout, retain.Member, retain.Uid, claim => Retain(layout, observation.Observed.Record, claim),
                cancellationToken),
            ClusterAction.ResumeVolume resume => ChangeVolumeAsync(
                layout, resume.Member, resume.Uid, claim => Resume(layout, claim), cancellationToken),
            ClusterAction.FenceVolume fence => ChangeVolumeAsync(
                layout, fence.Member, fence.Uid, claim => Fence(layout, claim, fence), cancellationToken),
            ClusterAction.UseVolume use => ChangeVolumeAsync(
                layout, use.Member, use.Uid, claim => Use(layout, claim, use.ClusterId), cancellationToken),
            ClusterAction.TakeCopy take => ChangeVolumeAsync(
                layout, take.Member, take.Uid, claim => TakeCopy(layout, claim, take), cancellationToken),
            ClusterAction.InspectVolume inspect =>
                InspectAsync(NextFor(inspect.Member, layout, state), observation, inspect, cancellationToken),
            ClusterAction.AdoptPod adopt => AdoptAsync(layout, adopt, cancellationToken),
            ClusterAction.DropRequest drop => DropRequestAsync(layout, drop, state, cancellationToken),
            ClusterAction.DeleteVolume delete => DeleteVolumeAsync(layout, delete, cancellationToken),
            ClusterAction.TakeLastSnapshot take => CreateAsync(UpgradeSnapshots.Build(layout, take), cancellationToken),
            ClusterAction.SwitchTls { DropsBridge: true } last =>
                client.DeleteAsync<V1Secret>(layout.BridgeSecretOf(last.Port), layout.Namespace, cancellationToken),
            ClusterAction.CreatePod create =>
                CreatePodAsync(NextFor(create.Member, layout, state), observation, create, cancellationToken),
            ClusterAction.TakeSnapshot take => CreateAsync(UpgradeSnapshots.Build(layout, take), cancellationToken),
            ClusterAction.DropSnapshot drop => client.DeleteAsync<V1KvSnapshot>(
                drop.Name, layout.Namespace, Exactly(drop.Uid, drop.Version), cancellationToken),
            ClusterAction.OpenToClients open => OpenAsync(layout, open, cancellationToken),
            ClusterAction.DeletePod delete => client.DeleteAsync<V1Pod>(
                delete.Member, layout.Namespace, Exactly(delete.Uid, delete.Version), cancellationToken),
            ClusterAction.RestartPod restart => RestartAsync(
                restart.RollsTo.Length > 0 ? layout : NextFor(restart.Member, layout, state),
                observation,
                restart,
                cancellationToken),
            _ => AskClusterAsync(layout, observation, state, action, cancellationToken),
        };

    /// <summary>Whether the API server would accept a member's pod with the settings of the spec.</summary>
    public async Task<bool> AdmitsSpecAsync(
        ClusterLayout layout, Observation observation, string member, CancellationToken cancellationToken)
    {
        try
        {
            V1Pod trial = await BuildTrialAsync(layout, observation, member, cancellationToken);
            await client.CreateAsync(trial, OwnWrites.DryRun, cancellationToken);
            return true;
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            return false;
        }
    }

    /// <summary>The layout that builds the member's next pod.</summary>
    private static ClusterLayout NextFor(string member, ClusterLayout layout, ReconcileState state) =>
        layout.WithTemplate(state.View!.Rollout.NextFor(member)?.Settings) ?? layout;

    private Task AskClusterAsync(
        ClusterLayout layout,
        Observation observation,
        ReconcileState state,
        ClusterAction action,
        CancellationToken cancellationToken)
    {
        MemberEndpoint PreferredEndpoint() =>
            observation.PreferredEndpoint() ?? throw new MemberCallException("No member of the cluster responds.");
        return action switch
        {
            ClusterAction.AddLearner add =>
                calls.AddLearnerAsync(PreferredEndpoint(), layout.PeerUrlOf(add.Member), cancellationToken),
            ClusterAction.Promote promote => calls.PromoteAsync(PreferredEndpoint(), promote.Id, cancellationToken),
            ClusterAction.Remove remove => calls.RemoveAsync(PreferredEndpoint(), remove.Id, cancellationToken),
            ClusterAction.UpdatePeerUrl update =>
                calls.UpdateAsync(PreferredEndpoint(), update.Id, layout.PeerUrlOf(update.Member), cancellationToken),
            ClusterAction.MoveLeader move => MoveLeaderAsync(observation, state, move, cancellationToken),
            ClusterAction.Compact => CompactAsync(PreferredEndpoint(), observation, state, cancellationToken),
            ClusterAction.Defragment shorten =>
                calls.DefragmentAsync(EndpointOf(observation, shorten.Member), cancellationToken),
            ClusterAction.LiftSeal lift =>
                calls.SealAsync(PreferredEndpoint(), lift.Id, isSealed: false, cancellationToken),
            ClusterAction.Disarm disarm =>
                calls.DisarmAsync(
                    PreferredEndpoint(), new ObservedAlarm(disarm.MemberId, disarm.Kind), cancellationToken),
            _ => Task.CompletedTask, // the action only updates the record
        };
    }

    private async Task CompactAsync(
        MemberEndpoint member, Observation observation, ReconcileState state, CancellationToken cancellationToken)
    {
        try
        {
            await calls.CompactAsync(member, cancellationToken);
            state.CompactionFailure = null;
        }
        catch (MemberCallException exception)
        {
            state.CompactionFailure = (observation.Observed.Now, exception.Message);
            throw;
        }
    }

    private async Task MoveLeaderAsync(
        Observation observation,
        ReconcileState state,
        ClusterAction.MoveLeader move,
        CancellationToken cancellationToken)
    {
        try
        {
            await calls.MoveLeaderAsync(EndpointOf(observation, move.From), move.ToId, cancellationToken);
            state.LeaderMoveFailures = 0;
        }
        catch (MemberCallException)
        {
            state.LeaderMoveFailures++;
            throw;
        }
    }

    private static MemberEndpoint EndpointOf(Observation observation, string member) =>
        observation.EndpointOf(member) ?? throw new MemberCallException($"The member {member} has no address.");

    private async Task CreateVolumeAsync(
        ClusterLayout layout,
        Observation observation,
        ClusterAction.CreateVolume create,
        CancellationToken cancellationToken)
    {
        await _logs.CreateAsync(layout, create.Member, cancellationToken);
        await CreateAsync(NewVolume(layout, observation.Observed, create.Member), cancellationToken);
    }

    private async Task DeleteVolumeAsync(
        ClusterLayout layout, ClusterAction.DeleteVolume delete, CancellationToken cancellationToken)
    {
        string name = ClusterLayout.VolumeNameOf(delete.Member);
        await client.DeleteAsync<V1PersistentVolumeClaim>(
            name, layout.Namespace, Exactly(delete.Uid, delete.Version), cancellationToken);
        await _logs.DeleteAsync(layout, delete.Member, cancellationToken);
    }

    private async Task CreatePodAsync(
        ClusterLayout layout,
        Observation observation,
        ClusterAction.CreatePod create,
        CancellationToken cancellationToken)
    {
        bool isReady = observation.Observed.Record.Find(create.Member) is { Phase: MemberPhase.Ready };
        bool isServing = isReady && create.Start != PodStart.Survive;
        V1Pod pod = MemberPod.Build(layout, create.Member, create.Start, create.InitialCluster, isServing);
        await _placer.PlaceAsync(pod, layout, observation, create.Avoids, cancellationToken);
        ObservedVolume? copy =
            observation.Observed.Volumes.FirstOrDefault(
                volume => volume.Member == create.Member && volume.IsChosenCopy);
        RecoveryRecord? recovery = observation.Observed.Record.Recovery;
        if (create.Start == PodStart.FormCluster && copy is not null)
            VolumePreparation.Detach(pod, layout, create.Member, copy.Uid, copy.FloorAt(observation.Observed.Now));
        else if (create.Start == PodStart.FormCluster && observation.Snapshot is { } source)
            VolumePreparation.Restore(pod, layout, create.Member, source);
        else if (create.Start == PodStart.Survive)
            VolumePreparation.Keep(pod, recovery!);
        else if (create.Start == PodStart.Succeed && recovery!.Source == RecoverySource.OldVolumes)
            VolumePreparation.Detach(pod, layout, create.Member, recovery.RestoreUid, recovery.NewRevision);
        else if (create.Start == PodStart.Succeed && recovery!.Source == RecoverySource.Standby)
            VolumePreparation.Promote(pod, layout, recovery);
        else if (create.Start == PodStart.Succeed)
            VolumePreparation.PlaceLog(pod);

        // A volume on which a member may have run is no longer deleted with its restore.
        if (observation.Observed.Volumes.FirstOrDefault(
                volume => volume.Member == create.Member && volume.PreparedFor is not null) is { } prepared)
        {
            await ChangeVolumeAsync(
                layout,
                prepared.Member,
                prepared.Uid,
                claim => claim.SetAnnotation(Names.PreparedFor, null),
                cancellationToken);
        }

        await CreateAsync(
            await _memory.AddAsync(pod, layout, observation.Observed.Volumes, cancellationToken), cancellationToken);
    }

    private async Task InspectAsync(
        ClusterLayout layout,
        Observation observation,
        ClusterAction.InspectVolume inspect,
        CancellationToken cancellationToken)
    {
        V1Pod pod = InspectionPod.Build(layout, inspect.Member, inspect.Uid);
        await _placer.PlaceAsync(pod, layout, observation, inspect.Avoids, cancellationToken);
        await CreateAsync(
            await _memory.AddAsync(pod, layout, observation.Observed.Volumes, cancellationToken), cancellationToken);
    }

    private Task<V1Pod?> AdoptAsync(
        ClusterLayout layout, ClusterAction.AdoptPod adopt, CancellationToken cancellationToken) =>
        client.ModifyAsync<V1Pod>(
            adopt.Member,
            layout.Namespace,
            pod =>
            {
                RestoredObjectKeeper.Own(layout, pod);
                return pod.Uid() == adopt.Uid;
            },
            cancellationToken);

    /// <summary>Dry-runs the new pod before deleting the old one, so that a rejected pod does not leave the member
    /// down. A quota need only have room for it once the old pod is gone.</summary>
    private async Task RestartAsync(
        ClusterLayout layout,
        Observation observation,
        ClusterAction.RestartPod restart,
        CancellationToken cancellationToken)
    {
        V1Pod trial = await BuildTrialAsync(layout, observation, restart.Member, cancellationToken);
        V1Pod? old = observation.Pods.FirstOrDefault(pod => pod.Uid() == restart.Uid);
        try
        {
            await client.CreateAsync(trial, OwnWrites.DryRun, cancellationToken);
        }
        catch (KubernetesException exception) when (old is not null && exception.IsOverQuota)
        {
            if (!await PodQuotaUsage.FitsInPlaceOfAsync(client, trial, old, cancellationToken))
                throw;
        }

        await client.DeleteAsync<V1Pod>(
            restart.Member, layout.Namespace, Exactly(restart.Uid, restart.Version), cancellationToken);
    }

    private Task<V1Pod> BuildTrialAsync(
        ClusterLayout layout, Observation observation, string member, CancellationToken cancellationToken)
    {
        V1Pod trial = MemberPod.Build(layout, member, PodStart.Resume, "", isServing: true);
        trial.Metadata.Name = $"{layout.Name}-trial"; // A refusal quotes it, and must read the same in each pass.
        return _memory.AddAsync(trial, layout, observation.Observed.Volumes, cancellationToken);
    }

    private Task<V1Pod?> OpenAsync(
        ClusterLayout layout, ClusterAction.OpenToClients open, CancellationToken cancellationToken) =>
        client.ModifyAsync<V1Pod>(
            open.Member,
            layout.Namespace,
            pod =>
            {
                bool isToOpen = pod.Uid() == open.Uid && pod.GetLabel(Names.Serving) != "true";
                if (isToOpen)
                    pod.SetLabel(Names.Serving, "true");
                return isToOpen;
            },
            cancellationToken);

    private Task<V1PersistentVolumeClaim?> ChangeVolumeAsync(
        ClusterLayout layout,
        string member,
        string uid,
        Action<V1PersistentVolumeClaim> change,
        CancellationToken cancellationToken) =>
        client.ModifyAsync<V1PersistentVolumeClaim>(
            ClusterLayout.VolumeNameOf(member),
            layout.Namespace,
            claim =>
            {
                if (claim.Uid() == uid)
                    change(claim);
                return claim.Uid() == uid;
            },
            cancellationToken);

    /// <summary>Also records what a later KvCluster of this name needs to know to resume.</summary>
    internal static void Retain(ClusterLayout layout, ClusterRecord record, V1PersistentVolumeClaim claim)
    {
        claim.SetLabel(Names.Retained, "true");
        if (RecordConverter.ParseId(claim.GetAnnotation(Names.InitializedFor)) != record.ClusterId)
            return;

        IEnumerable<MemberRecord> voters = record.Members.Where(member => member.Phase == MemberPhase.Ready);
        if (layout.Cluster.DeletionTimestamp() is null)
            claim.SetAnnotation(Names.Removed, "true");
        else if (voters.Any())
            claim.SetAnnotation(Names.Voters, string.Join(',', voters.Select(member => member.Name)));
    }

    private static void Resume(ClusterLayout layout, V1PersistentVolumeClaim claim)
    {
        claim.Metadata.Labels?.Remove(Names.Retained);
        claim.SetAnnotation(Names.Voters, null); // It would be outdated if the operator misses the next deletion.
        claim.SetAnnotation(Names.Resumed, "true");
        claim.SetAnnotation(Names.ClusterUid, layout.Uid);
        claim.SetAnnotation(Names.Home, ClaimHome.Of(layout, claim).ToString());
    }

    private static void MarkVolume(ClusterLayout layout, V1PersistentVolumeClaim claim, ulong clusterId)
    {
        claim.SetAnnotation(Names.InitializedFor, RecordConverter.FormatId(clusterId));
        claim.SetAnnotation(Names.Home, ClaimHome.Of(layout, claim).ToString());
    }

    private static void Use(ClusterLayout layout, V1PersistentVolumeClaim claim, ulong clusterId)
    {
        claim.SetLabel(Names.Retained, null);
        claim.SetAnnotation(Names.Fenced, null);
        claim.SetAnnotation(Names.Standby, null);
        MarkVolume(layout, claim, clusterId);
    }

    private static void TakeCopy(ClusterLayout layout, V1PersistentVolumeClaim claim, ClusterAction.TakeCopy take)
    {
        Label(layout, claim, take.Member);
        Resume(layout, claim);
        claim.SetAnnotation(Names.InitializedFor, null);
        claim.SetAnnotation(Names.CopyOf, RecordConverter.FormatId(take.OriginalId));
        claim.SetAnnotation(Names.CopiedRevision, $"{take.Revision}");
    }

    private static void Fence(ClusterLayout layout, V1PersistentVolumeClaim claim, ClusterAction.FenceVolume fence)
    {
        Label(layout, claim, fence.Member);
        claim.SetLabel(Names.Retained, "true");
        claim.SetAnnotation(Names.Fenced, fence.Recovery.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>A copy under another name has the labels of its original, or none.</summary>
    private static void Label(ClusterLayout layout, V1PersistentVolumeClaim claim, string member)
    {
        foreach ((string key, string value) in layout.Labels())
            claim.SetLabel(key, value);
        claim.SetLabel(Names.Member, member);
        claim.SetAnnotation(Names.ClusterUid, layout.Uid);
    }

    private Task<V1KvCluster?> DropRequestAsync(
        ClusterLayout layout, ClusterAction.DropRequest drop, ReconcileState state, CancellationToken cancellationToken)
    {
        state.LeaderMoveFailures = 0; // so that the next request is tried again
        return client.ModifyAsync<V1KvCluster>(
            layout.Name,
            layout.Namespace,
            cluster =>
            {
                bool isSame =
                    cluster.Uid() == layout.Uid && cluster.GetAnnotation(drop.Annotation)?.Trim() == drop.Request;
                if (isSame)
                    cluster.SetAnnotation(drop.Annotation, null);
                return isSame;
            },
            cancellationToken);
    }

    /// <summary>Builds a claim at least as large as the other members' claims. It must hold the same data, and theirs
    /// do not shrink if the spec's size is lowered.</summary>
    internal static V1PersistentVolumeClaim NewVolume(ClusterLayout layout, ObservedCluster observed, string member)
    {
        V1PersistentVolumeClaim claim = MemberVolume.Build(layout, member);
        claim.SetAnnotation(Names.RequestedClass, layout.Spec.Storage.StorageClassName);
        claim.SetAnnotation(Names.HasLogVolume, layout.Spec.Storage.Log is null ? null : "true");
        if (DefaultMemory.AppliesTo(layout, observed))
            claim.SetAnnotation(Names.DefaultMemory, "true");
        long most = observed.Volumes
            .Where(volume => volume is { IsOurs: true, IsRetained: false } &&
                volume.CapacityBytes >= volume.RequestedBytes)
            .Select(volume => volume.RequestedBytes).DefaultIfEmpty().Max();
        if (most > layout.VolumeBytes)
            claim.Spec.Resources!.Requests!["storage"] = most.ToString(CultureInfo.InvariantCulture);
        return claim;
    }

    private static void Grow(ClusterLayout layout, V1PersistentVolumeClaim claim)
    {
        claim.Spec.Resources ??= new V1VolumeResourceRequirements();
        claim.Spec.Resources.Requests ??= new Dictionary<string, ResourceQuantity>();
        claim.Spec.Resources.Requests["storage"] = new ExactQuantity(layout.Spec.Storage.Size);
    }

    private async Task SetFinalizerAsync(ClusterLayout layout, bool isWanted, CancellationToken cancellationToken) =>
        await client.ModifyAsync<V1KvCluster>(
            layout.Name,
            layout.Namespace,
            cluster =>
            {
                if (cluster.Uid() != layout.Uid || cluster.HasFinalizer(Names.Finalizer) == isWanted)
                    return false;
                cluster.Metadata.Finalizers ??= [];
                if (isWanted)
                    cluster.Metadata.Finalizers.Add(Names.Finalizer);
                else
                    cluster.Metadata.Finalizers.Remove(Names.Finalizer);
                return true;
            },
            cancellationToken);

    /// <summary>Creates the object. If it already exists, the next reconcile examines it.</summary>
    private async Task CreateAsync<TEntity>(TEntity entity, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        try
        {
            await client.CreateAsync(entity, OwnWrites.Real, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsAlreadyExists)
        {
        }
    }

    internal static V1DeleteOptions Exactly(string uid, string version) => new()
    {
        Preconditions = new V1Preconditions { Uid = uid, ResourceVersion = version },
    };
}
