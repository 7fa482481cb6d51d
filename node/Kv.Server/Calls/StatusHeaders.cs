using System.Globalization;
using Grpc.Core;
using Kv.Grpc;
using Kv.Primitives;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Metrics;
using Kv.Server.Usage;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>Adds response headers to Maintenance.Status, with facts that the operator needs and etcd's message has no
/// fields for.
/// <code>
/// kv-release     10.2.0
/// kv-clients     plain/10.0.0.7/0,tls/10.0.0.8/37    a dual port's users and seconds since they left; or "none"
/// kv-writes      1200/3.41                           the number of writes served, and their total seconds
/// kv-last-entry  3/1207                              the term and index of the last entry, committed or not
/// kv-checked     1798761600                          when the stalest data check last passed; 0 if one never has
/// kv-repaired    1798761600                          when this process replaced a damaged file; or 0
/// kv-damaged     wal                                 the file that would fail a start: "wal", "database" or "none"
/// kv-hashes      at revision 12: 5b65=123, 73b0=456  the last comparison, by member ID; or "none"
/// kv-quotas      9f86d081884c7d65                    see <see cref="QuotaFile.Fingerprint"/>
/// kv-preferred   yes                                 see <see cref="LeaderRank.IsPreferred"/>; root may send a value
/// kv-seal        1f3a9c7e                            see <see cref="Seals"/>; or "none"
/// </code></summary>
/// <remarks>The operator starts the exchange: with each Status call, it sends the names above as request headers, with
/// any value. The member returns only the requested headers, so other clients get the same response as from etcd, and
/// the protobuf messages stay etcd's. <c>kv-clients</c> also needs the root role if authentication is on. etcd and
/// earlier releases return fewer headers or none, so the operator must treat a missing header as unknown. The values
/// are read at each call. The clients, write totals and check results are kept only in memory, and start empty after a
/// restart. <c>kv-quotas</c> drives a second step: if it differs from the fingerprint of <c>spec.prefixQuotas</c>, the
/// operator calls SetQuotas, and the member stores the text (<see cref="QuotaFile"/>). The fingerprint changes only
/// after the file is written, so after a crash or a failed call the operator still sees a difference and retries. The
/// operator parses the headers in its own <c>StatusHeaders</c> class, possibly in another release, so keep the formats
/// stable.</remarks>
internal sealed class StatusHeaders(
    PortUsers users, NodeMetrics metrics, ReplicaView view, QuotaFile quotas, AlarmStore alarms)
{
    private const int UsersMax = 16;

    /// <param name="isRoot">Whether the caller may see other clients' addresses, and move the leader.</param>
    /// <returns>Empty if the caller asks for none.</returns>
    public Metadata For(GrpcCall call, bool isRoot)
    {
        var headers = new Metadata();
        Add("kv-release", () => NodeVersions.Release);
        if (isRoot)
            Add("kv-clients", () => string.Join(',', UsersWith(false).Concat(UsersWith(true)).DefaultIfEmpty("none")));
        Add("kv-writes", Writes);
        Add("kv-last-entry", LastEntry);
        Add("kv-checked", () => metrics.DataChecks.AllPassedSince.ToString(CultureInfo.InvariantCulture));
        Add("kv-repaired", () => metrics.DataChecks.Repaired.Value.ToString("f0", CultureInfo.InvariantCulture));
        Add("kv-damaged", () => metrics.DataChecks.DamagedFile ?? "none");
        Add("kv-hashes", () => metrics.DataChecks.LastHashes is { Length: > 0 } hashes ? hashes : "none");
        Add("kv-quotas", () => quotas.Fingerprint);
        if (isRoot && call.TryGetHeader("kv-preferred", out var wanted) && wanted is ["yes" or "no"])
            view.Rank.IsPreferred = wanted == "yes";
        Add("kv-preferred", () => view.Rank.IsPreferred ? "yes" : "no");
        Add(Seals.Header, () => alarms.Seal ?? Seals.None);
        return headers;

        void Add(string name, Func<string> read)
        {
            if (call.TryGetHeader(name, out _))
                headers.Add(name, read());
        }
    }

    private IEnumerable<string> UsersWith(bool hasTls) => users.Recent(hasTls, UsersMax)
        .Select(each => $"{(hasTls ? "tls" : "plain")}/{each.Address}/{(long)each.Absence.TotalSeconds}");

    private string LastEntry()
    {
        EntryId last = view.LastEntry;
        return string.Create(CultureInfo.InvariantCulture, $"{last.Term}/{last.Index}");
    }

    private string Writes()
    {
        HistogramReading[] readings = [.. metrics.Requests.ReadSucceeded("Put", "Txn", "DeleteRange")];
        return string.Create(
            CultureInfo.InvariantCulture, $"{readings.Sum(each => each.Count)}/{readings.Sum(each => each.Sum):f6}");
    }
}
