namespace Kv.Primitives;

/// <summary>A member listed in <c>--initial-cluster</c>.</summary>
public sealed record InitialMember(string Name, IReadOnlyList<NodeUrl> PeerUrls);

/// <summary>Parses and validates <c>--initial-cluster</c>, for the server and for a restore.</summary>
public static class InitialCluster
{
    /// <summary>Returns the members in order of first appearance. A name appears once for each of its URLs.</summary>
    public static IReadOnlyList<InitialMember> ReadMembers(string text, List<string> faults)
    {
        var members = new List<(string Name, List<NodeUrl> Urls)>();
        foreach (string pair in text.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            int equals = pair.IndexOf('=');
            string name = (equals < 0 ? pair : pair[..equals]).Trim();
            if (!NodeUrl.TryParse(equals < 0 ? "" : pair[(equals + 1)..], out var url, out string? fault))
            {
                faults.Add($"error setting up initial cluster: {fault}");
                continue;
            }

            int index = members.FindIndex(member => member.Name == name);
            if (index < 0)
                members.Add((name, [url]));
            else
                members[index].Urls.Add(url);
        }

        return [.. members.Select(member => new InitialMember(member.Name, NodeUrl.Sort(member.Urls)))];
    }

    /// <summary>Validates the member list against this member's name and URLs. May block on DNS.</summary>
    public static void CheckOwn(
        IReadOnlyList<InitialMember> members, string name, IReadOnlyList<NodeUrl> advertised, List<string> faults)
    {
        if (FindOwn(members, name, faults) is not { } own)
            return;
        if (CompareAsync(own, advertised, CancellationToken.None).GetAwaiter().GetResult() is { } mismatch)
            faults.Add(mismatch);
    }

    /// <summary>Describes how a member's entry differs from its advertised URLs; null if they match.</summary>
    public static async Task<string?> CompareAsync(
        InitialMember own, IReadOnlyList<NodeUrl> advertised, CancellationToken cancellationToken)
    {
        NodeUrl[] differing = [.. own.PeerUrls.Except(advertised), .. advertised.Except(own.PeerUrls)];
        if (differing.Length == 0)
            return null;
        if (PeerAddresses.CannotMatch(own.PeerUrls, advertised))
            return Mismatch(own, advertised);
        PeerAddresses addresses = await PeerAddresses.ResolveAsync(differing, cancellationToken);
        if (addresses.AreSame(own.PeerUrls, advertised))
            return null;
        NodeUrl? unknown = differing.FirstOrDefault(url => !addresses.IsKnown(url));
        return Mismatch(own, advertised) + (unknown is null ? "" : $" (failed to resolve {unknown.Host})");
    }

    public static InitialMember? FindOwn(IReadOnlyList<InitialMember> members, string name, List<string> faults)
    {
        foreach (var twin in members.SelectMany(each => each.PeerUrls).GroupBy(url => url))
        {
            if (twin.Count() > 1)
                faults.Add($"initial cluster has duplicated url ({twin.Key})");
        }

        var own = members.FirstOrDefault(each => each.Name == name);
        if (own is null)
            faults.Add($"couldn't find local name \"{name}\" in the initial cluster configuration");
        return own;
    }

    public static string Mismatch(InitialMember own, IReadOnlyList<NodeUrl> advertised)
    {
        string listed = string.Join(',', own.PeerUrls.Select(url => $"{own.Name}={url}"));
        string missing = string.Join(',', advertised);
        return own.PeerUrls.All(url => advertised.Contains(url))
            ? $"--initial-advertise-peer-urls has {missing} but missing from --initial-cluster={listed}"
            : $"--initial-cluster has {listed} but missing from --initial-advertise-peer-urls={missing}";
    }
}
