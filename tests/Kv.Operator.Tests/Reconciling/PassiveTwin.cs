namespace Kv.Operator.Tests.Reconciling;

/// <summary>Members that no change of the spec reaches, and that are never removed: each serves whenever its node does.
/// The twin follows a member to another node, and accepts a replacement that votes from a node of its own.</summary>
internal sealed class PassiveTwin(Harness world, SimulatedNodes nodes)
{
    private readonly Dictionary<string, string> _nodes =
        world.Members.Members.Select(SimulatedMembers.HostOf).ToDictionary(name => name, name => nodes.Of(name)!);

    public bool HasQuorum => _nodes.Values.Count(nodes.IsUsable) > _nodes.Count / 2;

    public void Follow()
    {
        foreach (string voter in world.Members.Members.Select(SimulatedMembers.HostOf).Where(world.Members.IsVoter))
        {
            if (nodes.Of(voter) is not { } node)
                continue;

            // A member that takes the node of an absent one gains no vote by that.
            if (_nodes.TryGetValue(voter, out string? left) &&
                _nodes.Keys.FirstOrDefault(name => _nodes[name] == node && nodes.Of(name) is null) is { } displaced)
            {
                _nodes[displaced] = left;
            }

            string? removed = _nodes.Keys.FirstOrDefault(name => !world.Members.IsVoter(name));
            bool hasOwnNode = !_nodes.Any(each => each.Key != removed && each.Value == node);
            if (_nodes.ContainsKey(voter) || (removed is not null && hasOwnNode && _nodes.Remove(removed)))
                _nodes[voter] = node;
        }
    }
}
