using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Members;

/// <summary>The result of querying one member.</summary>
/// <param name="Answer">The member's own state.</param>
/// <param name="Members">The member list from a linearizable read; null if that read failed, or if the member is a
/// learner, which cannot serve it.</param>
/// <param name="HasAlarms">Whether the member reports active alarms.</param>
public sealed record MemberReport(ObservedMemberStatus Answer, IReadOnlyList<MemberListItem>? Members, bool HasAlarms)
{
    /// <summary>The error with which the leader refused a call that needs the root role, which shows that the
    /// operator's user lacks that role. Null if it did not refuse, and for other members, which do not get this call.
    /// </summary>
    public string? Denial { get; init; }

    /// <summary>Whether authentication is enabled in the cluster; null if the member was not asked or did not
    /// answer.</summary>
    public bool? IsAuthEnabled { get; init; }
}

/// <summary>The present and recent clients of one member whose certificates come from certain CAs.</summary>
/// <param name="Recorded">How long the member's present process has recorded its clients.</param>
public sealed record AuthorityClients(IReadOnlyList<PortUser> Users, TimeSpan Recorded);

/// <summary>An entry of the MemberList response.</summary>
public sealed record MemberListItem(ulong Id, string Name, string PeerUrl, bool IsLearner)
{
    /// <summary>Peer URLs other than <see cref="PeerUrl"/>.</summary>
    public IReadOnlyList<string> OtherPeerUrls { get; init; } = [];

    /// <summary>The advertised client URLs.</summary>
    public IReadOnlyList<string> ClientUrls { get; init; } = [];
}
