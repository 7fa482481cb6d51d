using System.Net;
using Etcdserverpb;
using Kv.Grpc;
using Kv.Primitives;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Server.Maintenance;
using Kv.Server.Metrics;
using Kv.Server.Usage;
using Kv.Store;
using Kvoperator;

namespace Kv.Server.Calls;

/// <summary>Reads the member's present state, for Maintenance.Status and for MemberState.Describe.</summary>
internal sealed class MemberDescriber(
    StoreParts store,
    NodeHealth health,
    ReplicaView view,
    Quota quota,
    QuotaFile prefixQuotas,
    PortUsers users,
    NodeMetrics metrics,
    ResponseHeaders headers,
    StoreMaintenance maintenance)
{
    public const int ClientsMax = 16;

    public bool IsLearner => health.IsLearner;

    private bool IsMemoryFull => quota.Memory is { IsMemoryFull: true };

    public StatusResponse ReadStatus()
    {
        TermView now = view.Now;
        var response = new StatusResponse
        {
            Header = headers.Now(),
            Version = health.Versions.Server,
            DbSize = store.Backend.FileBytes,
            DbSizeInUse = store.Backend.InUseBytes,
            DbSizeQuota = quota.Bytes,
            Leader = now.Leader.Value,
            RaftIndex = view.Committed,
            RaftTerm = now.Term,
            RaftAppliedIndex = view.Applied,
            IsLearner = IsLearner,
            StorageVersion = maintenance.StorageVersion,
            DowngradeInfo = new DowngradeInfo
            {
                Enabled = store.Members.Downgrade is not null,
                TargetVersion = store.Members.Downgrade ?? "",
            },
        };
        if (now.Leader == NodeId.None)
            response.Errors.Add(KvErrorTable.Text(KvError.NoLeader));
        if (IsMemoryFull)
            response.Errors.Add(NodeHealth.MemoryFull);
        response.Errors.AddRange(store.Alarms.Texts());
        return response;
    }

    /// <param name="isRoot">Whether the caller may see other clients' addresses.</param>
    public MemberDescription Describe(bool isRoot)
    {
        EntryId last = view.LastEntry;
        HistogramReading[] writes = [.. metrics.Requests.ReadSucceeded("Put", "Txn", "DeleteRange")];
        DataCheckMetrics checks = metrics.DataChecks;
        return new MemberDescription
        {
            Status = ReadStatus(),
            Release = NodeVersions.Release,
            ClusterVersion = health.Versions.Cluster,
            HasAlarms = health.Alarms.Count > 0,
            IsMemoryFull = IsMemoryFull,
            LastEntry = new LogPosition { Term = last.Term, Index = last.Index },
            Writes = writes.Sum(each => each.Count),
            WriteSeconds = writes.Sum(each => each.Sum),
            CheckedAt = checks.AllPassedSince,
            RepairedAt = (long)checks.Repaired.Value,
            DamagedFile = checks.DamagedFile,
            LastComparison = checks.LastComparison,
            QuotasFingerprint = prefixQuotas.Fingerprint,
            IsPreferred = view.Rank.IsPreferred,
            Seal = store.Alarms.Seal ?? Seals.None,
            Clients = isRoot ? new RecentClients { Clients = { ClientsWith(false), ClientsWith(true) } } : null,
        };
    }

    public static RecentClient ToMessage((IPAddress Address, TimeSpan Absence) client, bool hasTls) => new()
    {
        Address = client.Address.ToString(),
        HasTls = hasTls,
        AbsentSeconds = (long)client.Absence.TotalSeconds,
    };

    private IEnumerable<RecentClient> ClientsWith(bool hasTls) =>
        users.Recent(hasTls, ClientsMax).Select(each => ToMessage(each, hasTls));
}
