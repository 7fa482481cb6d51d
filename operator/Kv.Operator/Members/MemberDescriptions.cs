using System.Net;
using Etcdserverpb;
using Kv.Operator.Clusters.Model;
using Kvoperator;

namespace Kv.Operator.Members;

/// <summary>Converts a member's gRPC responses into the types that the planner uses. Any process at the member's
/// address can respond, so this class limits the values that end up in the KvCluster's status.</summary>
internal static class MemberDescriptions
{
    private const int ComparedMax = 16;

    /// <summary>Describes a member that lacks the service MemberState, from its response to Maintenance.Status.
    /// </summary>
    public static MemberDescription OfEtcd(StatusResponse status, string clusterVersion) => new()
    {
        Status = status,
        ClusterVersion = clusterVersion,
        HasAlarms = status.Errors.Any(error => error.Contains("alarm", StringComparison.OrdinalIgnoreCase)),
    };

    /// <param name="members">Null if the member could not return the member list.</param>
    public static MemberReport ToReport(string name, MemberDescription state, IReadOnlyList<MemberListItem>? members)
    {
        StatusResponse status = state.Status ?? new StatusResponse();
        ResponseHeader header = status.Header ?? new ResponseHeader();
        var basicStatus = new ObservedMemberStatus(name, header.MemberId, header.ClusterId)
        {
            LeaderId = status.Leader,
            IsLearner = status.IsLearner,
            RaftIndex = status.RaftIndex,
            AppliedIndex = status.RaftAppliedIndex,
            Revision = header.Revision,
            Term = status.RaftTerm,
            ServesReads = members is not null,
            MembersSeen = members is null ? "" : FormatMembership(members),
            StoreBytes = status.DbSize,
            StoreInUseBytes = status.DbSizeInUse,
            Version = status.Version,
            DataVersion = status.StorageVersion,
            ClusterVersion = state.ClusterVersion,
            Release = state.Release,
            IsMemoryFull = state.IsMemoryFull,
        };
        ObservedMemberStatus answer = WithDataChecks(basicStatus, state);
        answer = WithActivity(answer, state);
        answer = WithOptionalFeatures(answer, state);
        return new MemberReport(answer, members, state.HasAlarms);
    }

    public static AuthorityClients ToClients(DrainClientsResponse response) => new(
        [.. response.Clients.Select(UserOf).OfType<PortUser>()],
        TimeSpan.FromSeconds(Math.Clamp(response.RecordedSeconds, 0, int.MaxValue)));

    /// <summary>Adds what the member reports about the integrity of its data: when the data was last checked and
    /// repaired, which file is damaged, and the hashes from the last comparison between the members. An implausibly
    /// long list of hashes is dropped.</summary>
    private static ObservedMemberStatus WithDataChecks(ObservedMemberStatus answer, MemberDescription state) =>
        answer with
        {
            CheckedAt = TimeOf(state.CheckedAt),
            RepairedAt = TimeOf(state.RepairedAt),
            DamagedFile = NameOf(state.DamagedFile),
            Hashes = state.LastComparison is { Members.Count: <= ComparedMax } compared ? compared : null,
        };

    /// <summary>Adds the member's last log entry, the writes that it has served, and its recent clients.</summary>
    private static ObservedMemberStatus WithActivity(ObservedMemberStatus answer, MemberDescription state) =>
        answer with
        {
            LastEntry = state.LastEntry is { } last ? (last.Term, last.Index) : null,
            Writes = double.IsFinite(state.WriteSeconds) ? (state.Writes, state.WriteSeconds) : default,
            PortUsers = state.Clients?.Clients.Select(UserOf).OfType<PortUser>().ToArray(),
        };

    /// <summary>Adds the state of the features that only some releases have: a hash of the member's quotas for key
    /// prefixes, whether the member is preferred as the leader, and the seal. A value stays null if the member's
    /// release lacks that feature.</summary>
    private static ObservedMemberStatus WithOptionalFeatures(ObservedMemberStatus answer, MemberDescription state) =>
        answer with
        {
            Quotas = state.HasQuotasFingerprint ? state.QuotasFingerprint : null,
            IsPreferred = state.HasIsPreferred ? state.IsPreferred : null,
            Seal = state.HasSeal ? state.Seal : null,
        };

    /// <summary>Formats a member list so that equal memberships give equal texts. The text has the sorted member IDs,
    /// each followed by "+" for a voter or "-" for a learner.</summary>
    private static string FormatMembership(IReadOnlyList<MemberListItem> members) =>
        string.Join(' ', members.OrderBy(line => line.Id).Select(line => $"{line.Id:x}{(line.IsLearner ? "-" : "+")}"));

    private static DateTimeOffset? TimeOf(long seconds) =>
        seconds is > 0 and <= uint.MaxValue ? DateTimeOffset.FromUnixTimeSeconds(seconds) : null;

    private static string? NameOf(DamagedFile file) => file switch
    {
        DamagedFile.Wal => "wal",
        DamagedFile.Database => "database",
        _ => null,
    };

    private static PortUser? UserOf(RecentClient client) =>
        IPAddress.TryParse(client.Address, out IPAddress? address) && client.AbsentSeconds is >= 0 and <= int.MaxValue
            ? new PortUser(address.ToString(), client.HasTls, TimeSpan.FromSeconds(client.AbsentSeconds))
            : null;
}
