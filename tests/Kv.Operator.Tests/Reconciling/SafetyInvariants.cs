using k8s.Models;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Sites.Standbys;
using Kv.Operator.Tests.Planning;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Safety invariants for the operator's API writes. It must never touch other owners' objects, break quorum,
/// delete data in use, bootstrap twice, or remove its finalizer early. <see cref="SimulatedMembers"/> checks the
/// invariants for member calls.</summary>
public sealed class SafetyInvariants(MemoryApi api, SimulatedMembers members, string clusterUid)
{
    private readonly Dictionary<string, int> _created = [];
    private readonly Dictionary<string, int?> _begun = [];

    public string ClusterUid { get; set; } = clusterUid;

    /// <summary>The number of times that objects of this kind were created.</summary>
    public int CreatedOf<TEntity>() => _created.Where(each => each.Key.StartsWith(
        typeof(TEntity).Name + " ", StringComparison.Ordinal)).Sum(each => each.Value);

    public void Judge(Call call)
    {
        RefuseForeign(call);
        DemandReachablePeers();
        switch (call.What.Split(' ')[0], call.Before, call.After)
        {
            case ("create", _, k8s.IKubernetesObject<V1ObjectMeta> made):
                OnCreate(made);
                break;
            case ("delete", V1Pod pod, _):
                OnDelete(pod);
                break;
            case ("delete", V1PersistentVolumeClaim claim, _):
                OnDelete(claim);
                break;
            case ("update", V1Pod, V1Pod changed):
                Demand(
                    changed.GetLabel(Names.Serving) != "true" || members.IsVoter(changed.Name()),
                    "clients for one that is no voter");
                break;
            case ("update", V1KvCluster { Status.Recovery: var before }, V1KvCluster { Status.Recovery: { } begun } now)
                when begun.Number != before?.Number && now.ResourceVersion() == Version:
                DemandConfirmation(begun);
                break;
            case ("update", V1KvCluster, V1KvCluster changed):
                bool letsGo = call.What == "update V1KvCluster" && !changed.HasFinalizer(Names.Finalizer);
                Demand(
                    !letsGo || (IsDeleting && !api.All<V1Pod>().Any(IsOurs)), "the end while there are pods of ours");
                break;
        }
    }

    private string? Version => api.All<V1KvCluster>().SingleOrDefault()?.ResourceVersion();

    private bool IsDeleting => api.All<V1KvCluster>().Any(cluster => cluster.DeletionTimestamp() is not null);

    private bool IsOurs(k8s.IKubernetesObject<V1ObjectMeta> entity) =>
        entity.GetAnnotation(Names.ClusterUid) == ClusterUid;

    /// <summary>A recovery begins only for a plan that is confirmed, has not expired, and has not begun before.
    /// </summary>
    private void DemandConfirmation(KvRecoveryStatus begun)
    {
        V1KvRestore? restore = api.All<V1KvRestore>().SingleOrDefault(each => each.Uid() == begun.RestoreUid);
        Demand(
            restore?.Status.Plan is { } plan && restore.Spec.Confirm == plan.Id && begun.StartedAt < plan.ExpiresAt,
            "a recovery without a fresh confirmation");
        Demand(_begun.TryAdd(begun.RestoreUid!, begun.Number) || _begun[begun.RestoreUid!] == begun.Number, "a rerun");
    }

    /// <summary>A member that accepts only one scheme must be listed with it.</summary>
    private void DemandReachablePeers()
    {
        foreach (V1Pod pod in api.All<V1Pod>().Where(IsOurs))
        {
            string listens = pod.Spec.Containers![0].Args?.FirstOrDefault(each =>
                each.StartsWith("--listen-peer-urls=", StringComparison.Ordinal)) ?? "";
            string? url = members.Members.FirstOrDefault(line =>
                line.PeerUrl.Contains($"//{pod.Name()}.", StringComparison.Ordinal))?.PeerUrl;
            Demand(
                url is null || listens.Length == 0 || listens.Contains(url[..6], StringComparison.Ordinal),
                $"a member with {listens} that is listed as {url}");
        }
    }

    private void RefuseForeign(Call call)
    {
        bool isForeign = call.Before is k8s.IKubernetesObject<V1ObjectMeta> there and not V1KvCluster &&
            !IsOurs(there) && !IsOurTool(there) && !call.What.StartsWith("create", StringComparison.Ordinal);
        bool isResumed = call is { Before: V1PersistentVolumeClaim old, After: V1PersistentVolumeClaim taken } &&
            IsOurs(taken) && old.GetAnnotation(Names.ClusterUid) is not null &&
            old.GetAnnotation(Names.Removed) is null &&
            (old.GetAnnotation(Names.Fenced) is null || old.GetAnnotation(Names.Standby) is not null);
        bool isHandedOver = call is { Before: V1Service service, After: not null } &&
            service.GetAnnotation(Names.HandOverTo) == "demo";
        bool wasIssued = call is { Before: V1Secret secret, After: not null } &&
            api.All<V1Certificate>().Any(asked => asked.Spec.SecretName == secret.Name() && IsOurs(asked));
        bool belongsToData = call is { Before: V1Secret kept, After: not null } &&
            api.All<V1PersistentVolumeClaim>().Any(claim => kept.IsOwnedBy(claim));
        Demand(
            !isForeign || isResumed || belongsToData || isHandedOver || wasIssued || IsRestored(call),
            $"{call.What} of what is not ours");
    }

    /// <summary>KvRestores, KvUsers and their Secrets are for the operator. Jobs and the archiver's pod have
    /// only an owner reference.</summary>
    private bool IsOurTool(k8s.IKubernetesObject<V1ObjectMeta> entity) =>
        entity is V1KvRestore or V1KvUser || entity.GetAnnotation(Names.User) is not null ||
        ((entity is V1Job || entity.GetLabel(StandbyPod.TrialLabel) is not null ||
                (entity.GetLabel(ArchiverPod.Label) ?? entity.GetLabel(StandbyPod.Label)) is not null) &&
            entity.OwnerReferences() is [{ } owner] && (owner.Uid == ClusterUid || owner.Kind == "KvRestore"));

    /// <summary>What a backup tool has restored may be adopted, and such a pod may be stopped. Unmarked claims may be
    /// taken on request.</summary>
    private bool IsRestored(Call call)
    {
        var there = (k8s.IKubernetesObject<V1ObjectMeta>)call.Before!;
        if (there is V1PersistentVolumeClaim)
        {
            return call.After is V1PersistentVolumeClaim &&
                api.All<V1KvCluster>().Any(cluster => cluster.Spec.Storage.ResumeFrom == "Copy");
        }

        bool isAdopted = call.After is k8s.IKubernetesObject<V1ObjectMeta> changed && IsOurs(changed);
        return there.GetLabel(Names.Cluster) == "demo" && there.GetLabel(Names.ManagedBy) == Names.FieldManager &&
            (there is V1Pod || (isAdopted && there.Metadata.OwnerReferences is null));
    }

    private void OnCreate(k8s.IKubernetesObject<V1ObjectMeta> made)
    {
        bool isThere = made switch
        {
            V1Pod pod => api.All<V1Pod>().Any(each => each.Name() == pod.Name()),
            V1PersistentVolumeClaim claim =>
                api.All<V1PersistentVolumeClaim>().Any(each => each.Name() == claim.Name()),
            _ => false,
        };
        if (isThere)
            return; // the API will report AlreadyExists

        string key = $"{made.GetType().Name} {made.Name()}";
        _created[key] = _created.GetValueOrDefault(key) + 1;
        if (made is not V1Pod { Spec.Containers: [{ Args: { } args }] })
            return;
        if (args is ["data", "inspect", ..] or ["archive", "run" or "follow", ..])
            return; // It starts no member, and changes no member's volume.
        V1KvCluster cluster = api.All<V1KvCluster>().Single();
        DemandSnapshot((V1Pod)made, cluster);
        bool forms = args.Contains("--initial-cluster-state=new");
        Demand(!forms || cluster.Status.ClusterId is null, "a cluster to be formed that has been");
        string claimName = ClusterLayout.VolumeNameOf(made.Name());
        Demand(
            api.All<V1PersistentVolumeClaim>().Any(claim => claim.Name() == claimName && IsOurs(claim)),
            "a pod without its volume");
    }

    /// <summary>No member may get a new version before a snapshot of the old one is verified, unless the status says
    /// that none could be taken.</summary>
    private void DemandSnapshot(V1Pod pod, V1KvCluster cluster)
    {
        string image = pod.Spec.Containers![0].Image!;
        bool isWanted = cluster.Spec is { Snapshots: not null, Upgrade: not { SnapshotBefore: false } } &&
            cluster.Status.Image is { } settled && settled.Split('/')[^1] != image.Split('/')[^1] &&
            cluster.Status.UpgradeSnapshot?.Step != "Skipped";
        Demand(
            !isWanted || api.All<V1KvSnapshot>().Any(each =>
                each.GetLabel(SnapshotNames.UpgradeLabel) == "demo" && SnapshotReport.IsGood(each)),
            "another version before a snapshot");
    }

    private void OnDelete(V1Pod pod)
    {
        bool costs = !IsDeleting && pod.DeletionTimestamp() is null && members.IsUp(pod.Name()) &&
            members.IsVoter(pod.Name()) && !members.HasQuorumWithout(pod.Name());
        bool isTooSmall = members.VoterCount <= 2 &&
            members.Members.All(line => line.IsLearner || members.IsUp(SimulatedMembers.HostOf(line)));
        bool isAskedFor = api.All<V1KvCluster>().Any(each => each.Status.Recovery is { } recovery &&
            (!members.HasQuorum() || recovery.Source is not (null or "Survivor")));
        bool isHibernating = api.All<V1KvCluster>().Any(each => each.Status.Hibernation?.Step == "Stopping" &&
            (each.Spec.Snapshots is null || each.Status.Hibernation.Snapshot is not null));
        Demand(!costs || isTooSmall || isAskedFor || isHibernating, "an end of a pod that costs the quorum");
    }

    private void OnDelete(V1PersistentVolumeClaim claim)
    {
        bool isInUse = members.Members.Any(line => ClusterLayout.VolumeNameOf(SimulatedMembers.HostOf(line)) ==
            claim.Name()) && claim.DeletionTimestamp() is null;
        Demand(IsDeleting || !isInUse, "an end of a member's data");
        Demand(IsDeleting || !members.HoldsOnlyCopy(claim), "a deletion of the only copy of a write");

        V1KvCluster? cluster = api.All<V1KvCluster>().SingleOrDefault();
        bool isReplaced = cluster?.Status.Members?.Any(line => ClusterLayout.VolumeNameOf(line.Name) == claim.Name() &&
            line is { Phase: "Replacing", Cause: not "JoinAborted" }) == true;
        Demand(
            IsDeleting || !isReplaced || members.VoterCount >= cluster!.Spec.Replicas,
            "a deletion of a volume before its replacement votes");
    }

    private static void Demand(bool isLawful, string what)
    {
        if (!isLawful)
            throw new UnsafeActionException(what);
    }
}
