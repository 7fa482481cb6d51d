using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Planning;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>What a member does with the volume that it finds at its start. A restored cluster first runs beside the
/// simulated one, and takes its place once the operator has given that up.</summary>
public sealed partial class SimulatedMembers
{
    private Dictionary<string, long> _filled = []; // claim UID to the revision that a restore has left on it
    private (string Member, ulong ClusterId, long Revision)? _successor;

    /// <summary>The revision of the simulated cluster.</summary>
    public long Revision { get; private set; } = 1;

    /// <summary>The last log entry that a member reports, if it is not the same as the others'.</summary>
    public Dictionary<string, (ulong Term, ulong Index)> LastEntries { get; } = [];

    /// <summary>How often the cluster's data was replaced, or cut back to one member's.</summary>
    public int Discards { get; private set; }

    public bool IsFilled(string member) => _filled.ContainsKey(ClaimOf(member)?.Uid() ?? "");

    /// <summary>Puts restored data on a volume.</summary>
    public void Fill(V1PersistentVolumeClaim claim, long revision)
    {
        Demand(!_data.ContainsKey(claim.Uid()), "a restore onto a member's data");
        _filled[claim.Uid()] = revision;
    }

    /// <summary>Simulates a kv-node start with the pod's flags and volume.</summary>
    /// <returns>Whether the start succeeded.</returns>
    public bool Start(V1Pod pod, V1PersistentVolumeClaim claim)
    {
        FollowSwitch();
        if (TryStartSuccessor(pod, claim))
            return true;
        if (_copies.Remove(claim.Uid()))
        {
            Demand(pod.Spec.InitContainers is [{ Name: "detach" }], "a member that starts from a copy");
            Demand(_data.Remove(claim.Uid()), "a new cluster from an empty copy");
            Abandon();
        }

        if (!_data.TryGetValue(claim.Uid(), out ulong id) && !TryStartEmpty(pod, claim, out id))
            return false;

        int index = _members.FindIndex(line => line.Id == id);
        if (index < 0)
            return false;
        if (pod.Spec.Containers![0].Args!.Contains("--force-new-cluster=true"))
            index = ForceAlone(pod, id);
        _ran.Add(pod.Uid());
        if (HasQuorum())
            _members[index] = _members[index] with { Name = pod.Name() };
        return true;
    }

    /// <summary>On an empty volume, a node bootstraps a cluster, joins one that lists it as a learner, or exits.
    /// </summary>
    private bool TryStartEmpty(V1Pod pod, V1PersistentVolumeClaim claim, out ulong id)
    {
        id = 0;
        IList<string> args = pod.Spec.Containers![0].Args!;
        bool isMarked = _ran.Contains(pod.Uid()) &&
            args.Any(arg => arg.StartsWith("--data-marker=", StringComparison.Ordinal));
        if (isMarked)
            return false;
        string reported = args.Single(arg => arg.StartsWith("--initial-cluster=", StringComparison.Ordinal));
        if (args.Contains("--initial-cluster-state=new"))
        {
            bool isAgain = pod.Spec.InitContainers is { Count: > 0 } && api.All<V1KvCluster>().Single()
                .Status.Recovery?.Step == nameof(RecoveryStep.Seeding);
            Demand(_members.Count == 0 || isAgain, "a second cluster");
            Demand(!isAgain || IsOnlyLiveMember(pod), "a second cluster beside the old one");
            _clusterId += _members.Count == 0 ? 0UL : 1UL;
            _members.Clear();
            Alarms.Clear();
            id = _nextId++;
            _members.Add(
                new MemberListItem(id, pod.Name(), reported[(reported.LastIndexOf('=') + 1)..], IsLearner: false));
        }
        else
        {
            MemberListItem? self = _members.Find(line => HostOf(line) == pod.Name());
            bool mayJoin = self is { IsLearner: true } && HasQuorum() && reported.Split(',').Length == _members.Count;
            if (!mayJoin)
                return false;
            id = self!.Id;
        }

        _data[claim.Uid()] = id;
        return true;
    }

    /// <summary>Removes all other members, as --force-new-cluster does.</summary>
    private int ForceAlone(V1Pod pod, ulong id)
    {
        Demand(IsOnlyLiveMember(pod), "a second majority");
        long revision = SimulatedRestores.RevisionAfter(pod.Spec.Containers![0], Revision);
        bool isByRestore = api.All<V1KvCluster>().Single().Status.Recovery?.RestoreUid is not null;
        if (_members.RemoveAll(line => line.Id != id) > 0 && isByRestore)
            Discard(revision);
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
            Demand(_data.Remove(claim.Uid()) || _filled.ContainsKey(claim.Uid()), "a new cluster from an empty volume");
            _filled[claim.Uid()] = SimulatedRestores.RevisionAfter(detach, _filled.GetValueOrDefault(claim.Uid()));
        }

        if (!_filled.TryGetValue(claim.Uid(), out long revision))
            return false;
        Demand(api.All<V1KvCluster>().Single().Status.Recovery is null || !Serves(), "two clusters that serve");
        if (_successor?.Member != pod.Name())
            _successor = (pod.Name(), _nextId++ << 8, revision);
        return true;
    }

    private MemberReport? ReportOfSuccessor(string member)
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

    private void FollowSwitch()
    {
        if (_successor is not { } next || ClaimOf(next.Member) is not { } claim ||
            api.All<V1KvCluster>().SingleOrDefault()?.Status.ClusterId != $"{next.ClusterId:x}")
        {
            return;
        }

        Demand(claim.GetLabel(Names.Retained) is null, "a member on a fenced volume");
        _filled.Remove(claim.Uid());
        (_clusterId, _successor, _data[claim.Uid()]) = (next.ClusterId, null, _nextId);
        _members = [new MemberListItem(_nextId++, next.Member, PeerUrlOf(next.Member), IsLearner: false)];
        Alarms.Clear();
        Discard(next.Revision);
    }

    private void Discard(long revision)
    {
        Demand(revision > Revision, $"a revision that goes from {Revision} to {revision}");
        (Revision, Discards) = (revision, Discards + 1);
    }

    private string PeerUrlOf(string member) =>
        new Kv.Operator.Objects.ClusterLayout(api.All<V1KvCluster>().Single(), new()).PeerUrlOf(member);
}
