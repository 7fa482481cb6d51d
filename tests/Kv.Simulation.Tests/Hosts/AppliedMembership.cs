using System.Text;
using Kv.Replication;
using Kv.Store;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>Reports the member list and the quorum of one member at each applied index, so that they can be compared
/// with those of the other members.</summary>
internal sealed class AppliedMembership(Host host, StoreParts store)
{
    private IReadOnlyList<ClusterMember>? _known;
    private string _text = "";
    private ulong _reported;

    public void Report()
    {
        ulong index = store.Backend.ConsistentIndex;
        if (index == _reported)
            return;
        _reported = index;
        if (_known != store.Members.Members)
        {
            _known = store.Members.Members;
            _text = Describe(_known);
        }

        host.Rules.OnMembers(host.Id, index, _text);
    }

    private string Describe(IReadOnlyList<ClusterMember> members)
    {
        string quorum = store.Backend.TryGet(StoreBucket.Meta, ConfStates.Key, out byte[] conf)
            ? Encoding.UTF8.GetString(conf)
            : "no ConfState";
        return string.Join(' ', members.Select(static member => member.IsLearner ? $"({member.Id})" : $"{member.Id}"))
            + $" and {quorum}";
    }
}
