using System.Globalization;
using Grpc.Core;
using Kv.Grpc;
using Kv.Raft;
using Kvoperator;

namespace Kv.Server.Calls;

/// <summary>Serves operators before 10.5.0, which do not know MemberState. They name these headers in their call of
/// Maintenance.Status, and get only those that they name. The formats must not change, and no header is added.
/// <code>
/// kv-release     10.2.0
/// kv-clients     plain/10.0.0.7/0,tls/10.0.0.8/37    or "none"
/// kv-writes      1200/3.41
/// kv-last-entry  3/1207
/// kv-checked     1798761600
/// kv-repaired    1798761600
/// kv-damaged     wal                                 or "database", or "none"
/// kv-hashes      at revision 12: 5b65=123, 73b0=456  or "none"
/// kv-quotas      9f86d081884c7d65
/// kv-preferred   yes                                 root may send "yes" or "no" to set it
/// kv-seal        1f3a9c7e                            or "none"
/// </code></summary>
internal sealed class StatusHeaders(MemberDescriber member, LeaderRank rank)
{
    private const string None = "none";

    /// <param name="isRoot">Whether the caller may see other clients' addresses, and move the leader.</param>
    /// <returns>Empty if the caller asks for none.</returns>
    public Metadata For(GrpcCall call, bool isRoot)
    {
        if (isRoot && call.TryGetHeader("kv-preferred", out var wanted) && wanted is ["yes" or "no"])
            rank.IsPreferred = wanted == "yes";

        var headers = new Metadata();
        MemberDescription? described = null;
        Add("kv-release", state => state.Release);
        if (isRoot)
            Add("kv-clients", state => TextOf(state.Clients));
        Add("kv-writes", state => string.Create(
            CultureInfo.InvariantCulture, $"{state.Writes}/{state.WriteSeconds:f6}"));
        Add("kv-last-entry", state => $"{state.LastEntry.Term}/{state.LastEntry.Index}");
        Add("kv-checked", state => $"{state.CheckedAt}");
        Add("kv-repaired", state => $"{state.RepairedAt}");
        Add("kv-damaged", state => TextOf(state.DamagedFile));
        Add("kv-hashes", state => state.LastComparison is { } compared ? TextOf(compared) : None);
        Add("kv-quotas", state => state.QuotasFingerprint);
        Add("kv-preferred", state => state.IsPreferred ? "yes" : "no");
        Add(Seals.Header, state => state.Seal);
        return headers;

        void Add(string name, Func<MemberDescription, string> read)
        {
            if (call.TryGetHeader(name, out _))
                headers.Add(name, read(described ??= member.Describe(isRoot)));
        }
    }

    private static string TextOf(RecentClients recent) => string.Join(',', recent.Clients
        .Select(each => $"{(each.HasTls ? "tls" : "plain")}/{each.Address}/{each.AbsentSeconds}")
        .DefaultIfEmpty(None));

    private static string TextOf(DamagedFile file) => file switch
    {
        DamagedFile.Wal => "wal",
        DamagedFile.Database => "database",
        _ => None,
    };

    private static string TextOf(ComparedHashes compared) => compared.Describe(id => $"{id:x}");
}
