using System.Globalization;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Revocation;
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

/// <summary>Makes the requests that carry out the plan's actions. An action may be repeated after a crash of the
/// operator, so "already exists" and "not found" count as success. Preconditions on the UID and the resource version
/// make sure that only the objects which the pass has observed are changed.</summary>
public sealed class ClusterExecutor(IKubernetesClient client, IMemberClient calls)
{
    private readonly DefaultMemory _memory = new(client);
    private readonly LogClaims _logs = new(client);
    private readonly PodPlacer _placer = new(client);

    /// <summary>Carries out one planned action, by making its requests to the API server or to the cluster's members.
    /// An action that only changes the KvCluster's status needs no request here, because the status was saved
    /// before.</summary>
    /// <param name="layout">The cluster's names, addresses and effective settings.</param>
    /// <param name="state">What the operator remembers about the cluster between passes.</param>
    /// <exception cref="KubernetesException">The API server rejected the action; the next reconcile plans again.
    /// </exception>
    /// <exception cref="MemberCallException">The cluster rejected the action; the next reconcile plans again.
    /// </exception>
    public Task DoAsync(
        ClusterLayout layout,
        Observation observation,
        ReconcileState state,
        ClusterAction action,
        CancellationToken cancellationToken)
    {
        return action switch
        {
            ClusterAction.AddFinalizer => SetFinalizerAsync(layout, isWanted: true, cancellationToken),
            ClusterAction.RemoveFinalizer => SetFinalizerAsync(layout, isWanted: false, cancellationToken),
            ClusterAction.CreateVolume create => CreateVolumeAsync(layout, observation, create, cancellationToken),
            ClusterAction.MarkVolume mark => ChangeAsync(
                mark.Member, mark.Uid, claim => ClaimChanges.Mark(layout, claim, mark.ClusterId)),
            ClusterAction.GrowVolume grow => ChangeAsync(
                grow.Member, grow.Uid, claim => ClaimChanges.Grow(layout, claim)),
            ClusterAction.RetainVolume retain => ChangeAsync(
                retain.Member, retain.Uid, claim => ClaimChanges.Retain(layout, observation.Observed.Record, claim)),
            ClusterAction.ResumeVolume resume => ChangeAsync(
                resume.Member, resume.Uid, claim => ClaimChanges.Resume(layout, claim)),
            ClusterAction.FenceVolume fence => ChangeAsync(
                fence.Member, fence.Uid, claim => ClaimChanges.Fence(layout, claim, fence)),
            ClusterAction.UseVolume use => ChangeAsync(
                use.Member, use.Uid, claim => ClaimChanges.Use(layout, claim, use.ClusterId)),
            ClusterAction.TakeCopy take => ChangeAsync(
                take.Member, take.Uid, claim => ClaimChanges.TakeCopy(layout, claim, take)),

            // NextFor selects the settings of the member's next pod, which may be earlier settings than the spec's.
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
                drop.Name, layout.Namespace, ExactDeletion.Of(drop.Uid, drop.Version), cancellationToken),
            ClusterAction.OpenToClients open => OpenAsync(layout, open, cancellationToken),
            ClusterAction.DeletePod delete => client.DeleteAsync<V1Pod>(
                delete.Member, layout.Namespace, ExactDeletion.Of(delete.Uid, delete.Version), cancellationToken),
            ClusterAction.RestartPod restart => RestartAsync(
                restart.RollsTo.Length > 0 ? layout : NextFor(restart.Member, layout, state),
                observation,
                restart,
                cancellationToken),
            _ => AskClusterAsync(layout, observation, state, action, cancellationToken),
        };

        Task ChangeAsync(string member, string uid, Action<V1PersistentVolumeClaim> change) =>
            ChangeVolumeAsync(layout, member, uid, change, cancellationToken);
    }

    /// <summary>Whether the API server would accept a member's pod with the settings of the present spec, according to
    /// a dry run. The operator asks after the API server has refused a pod, to learn whether those settings would
    /// help.</summary>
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

    /// <summary>Returns the cluster's names and settings from which a member's next pod is built. They are earlier
    /// settings than the spec's if the rollout has not reached the member yet, or has failed.</summary>
    private static ClusterLayout NextFor(string member, ClusterLayout layout, ReconcileState state) =>
        layout.WithTemplate(state.View!.Rollout.NextFor(member)?.Settings) ?? layout;

    /// <summary>Carries out an action that is a call to the cluster's etcd API, such as a change of the membership, a
    /// compaction or the disarming of an alarm. A leadership transfer goes to the leader, and a defragmentation to the
    /// member concerned. The other calls go to a member that has answered in this pass. Any other action does nothing
    /// here.</summary>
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
            ClusterAction.Compact compact =>
                CompactAsync(PreferredEndpoint(), compact.QuotaBytes, observation, state, cancellationToken),
            ClusterAction.Defragment defragment =>
                calls.DefragmentAsync(EndpointOf(observation, defragment.Member), cancellationToken),
            ClusterAction.LiftSeal lift =>
                calls.SealAsync(PreferredEndpoint(), lift.Id, isSealed: false, cancellationToken),
            ClusterAction.Disarm disarm =>
                calls.DisarmAsync(
                    PreferredEndpoint(), new ObservedAlarm(disarm.MemberId, disarm.Kind), cancellationToken),
            _ => Task.CompletedTask, // The remaining actions only change the record in the status.
        };
    }

    /// <summary>Compacts the key history through the given member. A failure is remembered before it is thrown, so that
    /// the planner can report it and pause before the next attempt.</summary>
    private async Task CompactAsync(
        MemberEndpoint member,
        long quotaBytes,
        Observation observation,
        ReconcileState state,
        CancellationToken cancellationToken)
    {
        try
        {
            await calls.CompactAsync(member, quotaBytes, cancellationToken);
            state.CompactionFailure = null;
        }
        catch (MemberCallException exception)
        {
            state.CompactionFailure = (observation.Observed.Now, exception.Message);
            throw;
        }
    }

    /// <summary>Asks the leader to hand the leadership to another member. Failures in a row are counted before they are
    /// thrown, so that the planner can go on without a transfer after several attempts.</summary>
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

    /// <summary>Creates a new member's claims: first the separate claim for its write-ahead log, if the spec asks for
    /// one, and then its data claim. With that order, a data claim without its log claim always means that the log was
    /// lost.</summary>
    private async Task CreateVolumeAsync(
        ClusterLayout layout,
        Observation observation,
        ClusterAction.CreateVolume create,
        CancellationToken cancellationToken)
    {
        await _logs.CreateAsync(layout, create.Member, cancellationToken);
        await CreateAsync(NewVolume(layout, observation.Observed, create.Member), cancellationToken);
    }

    /// <summary>Deletes a member's data claim, unless it has changed since it was observed, and then the separate claim
    /// for the member's write-ahead log, if there is one.</summary>
    private async Task DeleteVolumeAsync(
        ClusterLayout layout, ClusterAction.DeleteVolume delete, CancellationToken cancellationToken)
    {
        string name = ClusterLayout.VolumeNameOf(delete.Member);
        await client.DeleteAsync<V1PersistentVolumeClaim>(
            name, layout.Namespace, ExactDeletion.Of(delete.Uid, delete.Version), cancellationToken);
        await _logs.DeleteAsync(layout, delete.Member, cancellationToken);
    }

    /// <summary>Builds a member's pod and creates it. The pod is adjusted to the nodes that it may use, gets an init
    /// container if its data must be restored or converted first, and gets the default memory limit if that
    /// applies.</summary>
    private async Task CreatePodAsync(
        ClusterLayout layout,
        Observation observation,
        ClusterAction.CreatePod create,
        CancellationToken cancellationToken)
    {
        // The client Service may select the pod from the start only if the member has finished joining, and is not
        // being forced to form a cluster by itself after a loss of quorum.
        bool isReady = observation.Observed.Record.Find(create.Member) is { Phase: MemberPhase.Ready };
        bool isServing = isReady && create.Start != PodStart.Survive;
        V1Pod pod = MemberPod.Build(layout, create.Member, create.Start, create.InitialCluster, isServing);
        await _placer.PlaceAsync(pod, layout, observation, create.Avoids, cancellationToken);
        AddVolumePreparation(pod, layout, observation, create);
        TokenReset.AddTo(pod, layout, observation.Observed.Record.Recovery, observation.Observed.Now);
        OpeningVariables.AddPendingSeal(pod, layout.Cluster.Status);
        if (OpeningVariables.EnablesAuth(layout, create.Start, observation.Observed.Record.Recovery))
            await OpeningVariables.AddAuthAsync(client, pod, layout, observation.Observed, cancellationToken);
        if (RevocationMount.Fits(pod))
        {
            var register = new RegisterSecret(client, layout);
            await register.LoadAsync(inForce: [], observation.Observed.Now, cancellationToken);
            RevocationMount.AddTo(pod, register.ListAt(observation.Observed.Now));
        }

        // A volume that a KvRestore has prepared is deleted with that KvRestore. Once a member may have run on the
        // volume, that must not happen any more, so the annotation that links the two is removed first.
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

    /// <summary>Adds the init container that prepares the data of a cluster's first member, if that data comes from a
    /// copied volume, a backup, a surviving member or a standby.</summary>
    private static void AddVolumePreparation(
        V1Pod pod, ClusterLayout layout, Observation observation, ClusterAction.CreatePod create)
    {
        ObservedCluster observed = observation.Observed;
        RecoveryRecord? recovery = observed.Record.Recovery;
        ObservedVolume? copy =
            observed.Volumes.FirstOrDefault(volume => volume.Member == create.Member && volume.IsChosenCopy);
        switch (create.Start)
        {
            // Detaching gives the data of another or an earlier cluster a new cluster ID, with this member as the only
            // member.
            case PodStart.FormCluster when copy is not null:
                VolumePreparation.Detach(pod, layout, create.Member, copy.Uid, copy.FloorAt(observed.Now));
                break;
            case PodStart.FormCluster when observation.Snapshot is { } source:
                VolumePreparation.Restore(pod, layout, create.Member, source);
                break;

            // The data of a surviving member is backed up on its volume before --force-new-cluster changes it.
            case PodStart.Survive:
                VolumePreparation.Keep(pod, recovery!);
                break;
            case PodStart.Succeed when recovery!.Source == RecoverySource.OldVolumes:
                VolumePreparation.Detach(pod, layout, create.Member, recovery.RestoreUid, recovery.NewRevision);
                break;

            // A standby has replayed the log of a cluster at another site onto this volume.
            case PodStart.Succeed when recovery!.Source == RecoverySource.Standby:
                VolumePreparation.Promote(pod, layout, recovery);
                break;

            // A Job has already restored the data. Only the write-ahead log may have to move to its own volume.
            case PodStart.Succeed:
                VolumePreparation.PlaceLog(pod);
                break;
        }
    }

    /// <summary>Creates the temporary pod that mounts a member's claim and reports what data it holds. The pod is
    /// placed and sized like the member's own pod, so it also shows whether that member could be scheduled.</summary>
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

    /// <summary>Makes this KvCluster the owner of a member's pod that a backup tool has restored. Nothing is written if
    /// the pod is no longer the one that was observed.</summary>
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

    /// <summary>Deletes a member's pod so that a later pass creates it again. The new pod is first created in a dry
    /// run, so that a pod which the API server would refuse does not leave the member down. A ResourceQuota needs to
    /// have room for the new pod only after the old pod is gone.</summary>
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
            restart.Member, layout.Namespace, ExactDeletion.Of(restart.Uid, restart.Version), cancellationToken);
    }

    /// <summary>Builds a pod like the member's next pod, but under another name, for a dry run that shows whether the
    /// API server would accept it. The name must differ, because the member's present pod may still exist.</summary>
    private Task<V1Pod> BuildTrialAsync(
        ClusterLayout layout, Observation observation, string member, CancellationToken cancellationToken)
    {
        V1Pod trial = MemberPod.Build(layout, member, PodStart.Resume, "", isServing: true);
        if (RevocationMount.Fits(trial))
            RevocationMount.AddTo(trial, RevocationList.Empty);

        // The API server's refusal quotes the pod's name. A fixed name keeps the message the same in each pass.
        trial.Metadata.Name = $"{layout.Name}-trial";
        return _memory.AddAsync(trial, layout, observation.Observed.Volumes, cancellationToken);
    }

    /// <summary>Puts the label that the client Service selects on a member's pod, so that clients reach the member.
    /// Nothing is written if the pod has the label already, or is no longer the one that was observed.</summary>
    private Task<V1Pod?> OpenAsync(
        ClusterLayout layout, ClusterAction.OpenToClients open, CancellationToken cancellationToken) =>
        client.ModifyAsync<V1Pod>(
            open.Member,
            layout.Namespace,
            pod =>
            {
                bool needsLabel = pod.Uid() == open.Uid && pod.GetLabel(Names.Serving) != "true";
                if (needsLabel)
                    pod.SetLabel(Names.Serving, "true");
                return needsLabel;
            },
            cancellationToken);

    /// <summary>Applies a change to a member's data claim, but only if the claim still has the observed UID, so that a
    /// new claim of the same name is never changed by mistake.</summary>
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

    /// <summary>Removes the annotation that asks for a certain leader from the KvCluster, once the request is handled.
    /// The annotation stays if the user has changed its value meanwhile, or if the KvCluster was replaced by another of
    /// the same name.</summary>
    private Task<V1KvCluster?> DropRequestAsync(
        ClusterLayout layout, ClusterAction.DropRequest drop, ReconcileState state, CancellationToken cancellationToken)
    {
        state.LeaderMoveFailures = 0; // The next request for a leadership transfer gets its own attempts.
        return client.ModifyAsync<V1KvCluster>(
            layout.Name,
            layout.Namespace,
            cluster =>
            {
                bool isSame =
                    cluster.Uid() == layout.Uid && cluster.GetAnnotation(Names.MoveLeader)?.Trim() == drop.Request;
                if (isSame)
                    cluster.SetAnnotation(Names.MoveLeader, null);
                return isSame;
            },
            cancellationToken);
    }

    /// <summary>Builds the claim for a new member. The claim is at least as large as the other members' claims, because
    /// it must hold the same data, and those claims do not shrink when the spec's size is lowered.</summary>
    internal static V1PersistentVolumeClaim NewVolume(ClusterLayout layout, ObservedCluster observed, string member)
    {
        V1PersistentVolumeClaim claim = MemberVolume.Build(layout, member);
        claim.SetAnnotation(Names.Security, MemberVolume.SecurityOf(layout));
        claim.SetAnnotation(Names.RequestedClass, layout.Spec.Storage.StorageClassName);
        claim.SetAnnotation(Names.HasLogVolume, layout.Spec.Storage.Log is null ? null : "true");
        if (DefaultMemory.AppliesTo(layout, observed))
            claim.SetAnnotation(Names.DefaultMemory, "true");

        // A claim whose volume has not reached the requested size does not count, because that size may be impossible.
        long largestBytes = observed.Volumes
            .Where(volume => volume is { IsOurs: true, IsRetained: false } &&
                volume.CapacityBytes >= volume.RequestedBytes)
            .Select(volume => volume.RequestedBytes).DefaultIfEmpty().Max();
        if (largestBytes > layout.VolumeBytes)
            claim.Spec.Resources!.Requests!["storage"] = largestBytes.ToString(CultureInfo.InvariantCulture);
        return claim;
    }

    /// <summary>Adds the operator's finalizer to the KvCluster, or removes it. Nothing is written if the finalizer is
    /// already as wanted, or if the KvCluster was replaced by another of the same name.</summary>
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

    /// <summary>Creates an object. If an object of that name already exists, nothing happens, and the next pass
    /// examines the existing object.</summary>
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
}
