namespace Kv.Store;

/// <summary>Describes how a stored membership differs from the correct one, for log messages.</summary>
internal static class MembershipDifferences
{
    public static IEnumerable<string> Describe(MemberList stored, MemberList truth)
    {
        foreach (ClusterMember member in truth.Members)
        {
            ClusterMember? known = stored.Find(member.Id);
            if (known != member)
                yield return $"member {Name(member)} {Describe(known, member)}";
        }

        foreach (ClusterMember member in stored.Members.Where(member => truth.Find(member.Id) is null))
            yield return $"member {Name(member)} is not in the cluster";
        foreach (ulong id in truth.Removed.Order())
        {
            if (!stored.Removed.Contains(id) && stored.Find(id) is null)
                yield return $"member {MemberIds.ToText(id)} was removed";
        }

        foreach (ulong id in stored.Removed.Except(truth.Removed).Order())
            yield return $"member {MemberIds.ToText(id)} was not removed from this cluster";
    }

    private static string Describe(ClusterMember? stored, ClusterMember truth)
    {
        string role = truth.IsLearner ? "learner" : "voter";
        if (stored is null)
            return $"was missing; it is a {role}";
        if (stored.IsLearner != truth.IsLearner)
            return $"is a {role}, not a {(stored.IsLearner ? "learner" : "voter")}";
        return stored.PeerUrls.SequenceEqual(truth.PeerUrls)
            ? "has another name or other client URLs"
            : $"is at {string.Join(',', truth.PeerUrls)}, not at {string.Join(',', stored.PeerUrls)}";
    }

    private static string Name(ClusterMember member) =>
        member.IsStarted ? $"{MemberIds.ToText(member.Id)} ({member.Name})" : MemberIds.ToText(member.Id);
}
