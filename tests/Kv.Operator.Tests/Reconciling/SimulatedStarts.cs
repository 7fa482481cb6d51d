using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;
using Kv.Operator.Resources.MemberPods;
using static Kv.Operator.Tests.Reconciling.SimulatedMembers;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>What a member does with the volume that it finds at its start. A restored cluster first runs beside the
/// simulated one, and takes its place once the operator has given that up.</summary>
public sealed class SimulatedStarts(MemoryApi api, SimulatedMembers cluster)
{
    private Dictionary<string, long> _filled = []; // claim UID to the revision that a restore has left on it
    private (string Member, ulong ClusterId, long Revision)? _successor;

    /// <summary>Whether the next restored cluster starts under the seal of a promotion.</summary>
    public bool SealsSuccessor { get; set; }

    public void CopyFrom(SimulatedStarts other) => _filled = [with(other._filled)];

    public bool IsFilled(string member) => _filled.ContainsKey(cluster.ClaimOf(member)?.Uid() ?? "");

    /// <summary>Puts restored data on a volume.</summary>
    public void Fill(V1PersistentVolumeClaim claim, long revision)
    {
        Demand(!cluster.Data.ContainsKey(claim.Uid()), "a restore onto a member's data");
        _filled[claim.Uid()] = revision;
    }

    /// <summary>Simulates a kv-node start with the pod's flags and volume.</summary>
    /// <returns>Whether the start succeeded.</returns>
    public bool Start(V1Pod pod, V1PersistentVolumeClaim claim)
    {
        FollowSwitch();
        if (TryStartSuccessor(pod, claim))
            return true;
        if (cluster.Copies.Remove(claim.Uid()))
        {
            Demand(pod.Spec.InitContainers is [{ Name: "detach" }], "a member that starts from a copy");
            Demand(cluster.Data.Remove(claim.Uid()), "a new cluster from an empty copy");
            cluster.Abandon();
        }

        if (!cluster.Data.TryGetValue(claim.Uid(), out ulong id) && !TryStartEmpty(pod, claim, out id))
            return false;

        int index = cluster.Lines.FindIndex(line => line.Id == id);
        if (index < 0)
            return false;
        if (pod.Spec.Containers![0].Args!.Contains("--force-new-cluster=true"))
            index = ForceAlone(pod, id);
        cluster.Ran.Add(pod.Uid());
        if (pod.Spec.Containers[0].Env?.FirstOrDefault(each => each.Name == OpeningVariables.Seal) is { } seal)
            cluster.SealIds.Add(seal.Value);
        if (cluster.HasQuorum())
            cluster.Lines[index] = cluster.Lines[index] with { Name = pod.Name() };
        return true;
    }

    /// <summary>On an empty volume, a node bootstraps a cluster, joins one that lists it as a learner, or exits.
    /// </summary>
    private bool TryStartEmpty(V1Pod pod, V1PersistentVolumeClaim claim, out ulong id)
    {
        id = 0;
        IList<string> args = pod.Spec.Containers![0].Args!;
        bool isMarked = cluster.Ran.Contains(pod.Uid()) &&
            args.Any(arg => arg.StartsWith("--data-marker=", StringComparison.Ordinal));
        if (isMarked)
            return false;
        string reported = args.Single(arg => arg.StartsWith("--initial-cluster=", StringComparison.Ordinal));
        if (args.Contains("--initial-cluster-state=new"))
        {
            bool isAgain = pod.Spec.InitContainers is { Count: > 0 } && api.All<V1KvCluster>().Single()
                .Status.Recovery?.Step == nameof(RecoveryStep.Seeding);
            Demand(cluster.Lines.Count == 0 || isAgain, "a second cluster");
            Demand(!isAgain || IsOnlyLiveMember(pod), "a second cluster beside the old one");
            cluster.ClusterId += cluster.Lines.Count == 0 ? 0UL : 1UL;
            cluster.Lines.Clear();
            cluster.Alarms.Clear();
            id = cluster.NextId++;
            cluster.Lines.Add(
                new MemberListItem(id, pod.Name(), reported[(reported.LastIndexOf('=') + 1)..], IsLearner: false));
        }
        else
        {
            MemberListItem? self = cluster.Lines.Find(line => HostOf(line) == pod.Name());
            bool mayJoin = self is { IsLearner: true } && cluster.HasQuorum() &&
                reported.Split(',').Length == cluster.Lines.Count;
            if (!mayJoin)
                return false;
            id = self!.Id;
        }

        cluster.Data[claim.Uid()] = id;
        return true;
    }

    /// <summary>Removes all other members, as --force-new-cluster does.</summary>
    private int ForceAlone(V1Pod pod, ulong id)
    {
        Demand(IsOnlyLiveMember(pod), "a second majority");
        long revision = SimulatedRestores.RevisionAfter(pod.Spec.Containers![0], cluster.Revision);
        bool isByRestore = api.All<V1KvCluster>().Single().Status.Recovery?.RestoreUid is not null;
        if (cluster.Lines.RemoveAll(line => line.Id != id) > 0 && isByRestore)
            cluster.Discard(revision);
        return 0;
    }

    /// <summary>Whether no other volume of the cluster has a pod, or could be given one.</summary>
    private bool IsOnlyLiveMember(V1Pod pod) =>
        api.All<V1Pod>().All(other => other.Name() == pod.Name() || !IsSame(other, pod)) &&
        api.All<V1PersistentVolumeClaim>().All(claim => claim.Name() == $"data-{pod.Name()}" || !IsSame(claim, pod) ||
            claim.GetLabel(Names.Retained) == "true" || claim.DeletionTimestamp() is not null);

    private static bool IsSame(k8s.IKubernetesObject<V1ObjectMeta> one, V1Pod other) =>
        one.GetAnnotation(Names.ClusterUid) == other.GetAnnotation(Names.ClusterUid);

    private bool TryStartSuccessor(V1Pod pod, V1PersistentVolumeClaim claim)
    {
        V1Container? detach = pod.Spec.InitContainers?.FirstOrDefault(each => each.Name == "detach");
        if (_successor?.Member != pod.Name() && detach is not null && claim.GetAnnotation(Names.Fenced) is not null)
        {
            bool hasData = cluster.Data.Remove(claim.Uid()) || _filled.ContainsKey(claim.Uid());
            Demand(hasData, "a new cluster from an empty volume");
            _filled[claim.Uid()] = SimulatedRestores.RevisionAfter(detach, _filled.GetValueOrDefault(claim.Uid()));
        }

        if (!_filled.TryGetValue(claim.Uid(), out long revision))
            return false;
        Demand(api.All<V1KvCluster>().Single().Status.Recovery is null || !cluster.Serves(), "two clusters that serve");
        if (_successor?.Member != pod.Name())
            _successor = (pod.Name(), cluster.NextId++ << 8, revision);
        return true;
    }

    public MemberReport? ReportOfSuccessor(string member)
    {
        if (_successor is not { } next || next.Member != member ||
            !api.All<V1Pod>().Any(pod => pod.Name() == member && IsReady(pod)))
        {
            return null;
        }

        var answer =
            new ObservedMemberStatus(member, 1, next.ClusterId) { ServesReads = true, Revision = next.Revision };
        return new MemberReport(answer, [new MemberListItem(1, member, PeerUrlOf(member), IsLearner: false)], false);
    }

    public void FollowSwitch()
    {
        if (_successor is not { } next || cluster.ClaimOf(next.Member) is not { } claim ||
            api.All<V1KvCluster>().SingleOrDefault()?.Status.ClusterId != $"{next.ClusterId:x}")
        {
            return;
        }

        Demand(claim.GetLabel(Names.Retained) is null, "a member on a fenced volume");
        _filled.Remove(claim.Uid());
        (cluster.ClusterId, _successor, cluster.Data[claim.Uid()]) = (next.ClusterId, null, cluster.NextId);
        cluster.Lines = [new MemberListItem(cluster.NextId++, next.Member, PeerUrlOf(next.Member), IsLearner: false)];
        cluster.Alarms.Clear();
        cluster.Discard(next.Revision);
        if (SealsSuccessor)
            cluster.SealIds.Add(Seals.OfPromotion(next.ClusterId));
        SealsSuccessor = false;
    }

    private string PeerUrlOf(string member) =>
        new Kv.Operator.Clusters.Configuration.ClusterLayout(api.All<V1KvCluster>().Single(), new()).PeerUrlOf(member);
}
