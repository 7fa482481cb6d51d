using System.Globalization;
using Grpc.Core;
using Kv.Grpc;
using Kv.Primitives;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Metrics;
using Kv.Server.Usage;

namespace Kv.Server.Calls;

/// <summary>Facts for the operator that etcd's status has no fields for. A caller gets only the headers that it has
/// sent, so that all others see etcd's.
/// <code>
/// kv-release     10.2.0
/// kv-clients     plain/10.0.0.7/0,tls/10.0.0.8/37    a dual port's users and seconds since they left; or "none"
/// kv-writes      1200/3.41                           the number of writes served, and their total seconds
/// kv-last-entry  3/1207                              the term and index of the last entry, committed or not
/// kv-checked     1798761600                          since when all checks of the data have passed; 0 if not yet
/// kv-hashes      at revision 12: 5b65=123, 73b0=456  the last comparison, by member ID; or "none"
/// kv-quotas      9f86d081884c7d65                    see <see cref="QuotaFile.Fingerprint"/>
/// </code></summary>
internal sealed class StatusHeaders(PortUsers users, NodeMetrics metrics, ReplicaView view, QuotaFile quotas)
{
    private const int UsersMax = 16;

    /// <param name="isRoot">Whether the caller may see the addresses of other clients.</param>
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
        Add("kv-hashes", () => metrics.DataChecks.LastHashes is { Length: > 0 } hashes ? hashes : "none");
        Add("kv-quotas", () => quotas.Fingerprint);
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
