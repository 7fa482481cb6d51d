using System.Net;
using Etcdserverpb;
using Kv.Operator.Clusters.Model;
using Kvoperator;

namespace Kv.Operator.Members;

/// <summary>Turns a member's answers into the planner's terms. Any process at the member's address can
/// answer, so values that go into the status are bounded here.</summary>
internal static class MemberDescriptions
{
    private const int ComparedMax = 16;

    /// <param name="members">Null if the member could not list them.</param>
    public static MemberReport ToReport(string name, MemberDescription state, IReadOnlyList<MemberListItem>? members)
    {
        StatusResponse status = state.Status ?? new StatusResponse();
        ResponseHeader header = status.Header ?? new ResponseHeader();
        var answer = new ObservedMemberStatus(name, header.MemberId, header.ClusterId)
        {
            LeaderId = status.Leader,
            IsLearner = status.IsLearner,
            RaftIndex = status.RaftIndex,
            AppliedIndex = status.RaftAppliedIndex,
            Revision = header.Revision,
            Term = status.RaftTerm,
            ServesReads = members is not null,
            MembersSeen = members is null ? "" : SeenIn(members),
            StoreBytes = status.DbSize,
            StoreInUseBytes = status.DbSizeInUse,
            Version = status.Version,
            DataVersion = status.StorageVersion,
            ClusterVersion = state.ClusterVersion,
            Release = state.Release,
            IsMemoryFull = state.IsMemoryFull,
            LastEntry = state.LastEntry is { } last ? (last.Term, last.Index) : null,
            Writes = double.IsFinite(state.WriteSeconds) ? (state.Writes, state.WriteSeconds) : default,
            CheckedAt = TimeOf(state.CheckedAt),
            RepairedAt = TimeOf(state.RepairedAt),
            DamagedFile = NameOf(state.DamagedFile),
            Hashes = state.LastComparison is { Members.Count: <= ComparedMax } compared ? compared : null,
            Quotas = state.HasQuotasFingerprint ? state.QuotasFingerprint : null,
            IsPreferred = state.HasIsPreferred ? state.IsPreferred : null,
            Seal = state.HasSeal ? state.Seal : null,
            PortUsers = state.Clients?.Clients.Select(UserOf).OfType<PortUser>().ToArray(),
        };
        return new MemberReport(answer, members, state.HasAlarms);
    }

    private static string SeenIn(IReadOnlyList<MemberListItem> members) =>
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
