using System.Diagnostics;
using System.Globalization;
using Etcdserverpb;
using Kv.Replication;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Observers;

/// <summary>Times each applied entry, logs slow ones, and records changes to leases, alarms and the cluster version.
/// Entries are applied back to back, so one clock read marks both the end of an entry and the start of the next. Used
/// only by the apply lane.</summary>
internal sealed class ApplyObserver : IApplyObserver
{
    private const int FirstFields = 16;

    private readonly NodeMetrics _metrics;
    private readonly StoreParts _store;
    private readonly TimeSpan _slow;
    private readonly ILogger _log;
    private readonly OutcomeHistogram?[] _first = new OutcomeHistogram?[FirstFields];
    private readonly Dictionary<int, OutcomeHistogram> _others = [];
    private readonly ClusterStateReporter _notices;
    private readonly LogSampler _slowApplies;
    private bool _hasToldV2;
    private long _last;

    public ApplyObserver(NodeMetrics metrics, StoreParts store, TimeSpan slow, ILogger log, TimeProvider? time = null)
    {
        _metrics = metrics;
        _store = store;
        _slow = slow;
        _log = log;
        _slowApplies = new LogSampler(time ?? TimeProvider.System);
        _notices = new ClusterStateReporter(metrics.Server, store, log);
    }

    public void OnInstalling(bool isUnderWay) => _metrics.Server.SnapshotsBeingApplied.Set(isUnderWay);

    public void OnStarting() => _last = Stopwatch.GetTimestamp();

    public long OnApplied(ReadOnlySpan<byte> entry, KvError error, Reply? reply)
    {
        long now = Stopwatch.GetTimestamp();
        long start = _last;
        _last = now;
        if (entry.IsEmpty)
            return now;

        TimeSpan took = Stopwatch.GetElapsedTime(start, now);
        int field = LoggedRequest.FieldOf(entry);

        // As in etcd, a "compacted" error does not count as a failure.
        HistogramOf(field).Observe(took, error is KvError.None or KvError.Compacted);
        if (took > _slow)
            LogSlow(entry, took, error, reply);
        if (field is LoggedRequest.PutField or LoggedRequest.TxnField or LoggedRequest.DeleteRangeField)
            return now;

        if (error == KvError.None)
            Notice(field, entry);
        _last = Stopwatch.GetTimestamp();
        return now;
    }

    private OutcomeHistogram HistogramOf(int field)
    {
        OutcomeHistogram? found = field < FirstFields ? _first[field] : _others.GetValueOrDefault(field);
        if (found is not null)
            return found;

        found = _metrics.Requests.ApplyOf(RequestNames.Of(field));
        if (field < FirstFields)
            _first[field] = found;
        else
            _others[field] = found;
        return found;
    }

    private void LogSlow(ReadOnlySpan<byte> entry, TimeSpan took, KvError error, Reply? reply)
    {
        _metrics.Server.Proposals.SlowApplies.Increment();
        if (!_slowApplies.ShouldLog(out long omitted))
            return;

        int size = reply?.Message?.CalculateSize() ?? (int)(reply?.Writer.EncodedBytes ?? 0);
        SlowRequestLog.LogApply(
            _log, took, _slow, "", RequestNames.Describe(entry), $"size:{size.ToString(CultureInfo.InvariantCulture)}",
            error, omitted);
    }

    private void Notice(int field, ReadOnlySpan<byte> entry)
    {
        switch (field)
        {
            case InternalRaftRequest.LeaseGrantFieldNumber:
                _metrics.Leases.Granted.Increment();
                _metrics.Leases.TimeToLive.Observe(GrantedTtl(entry));
                break;
            case InternalRaftRequest.LeaseRevokeFieldNumber:
                _metrics.Leases.Revoked.Increment();
                break;
            case InternalRaftRequest.AlarmFieldNumber:
                _notices.ReportAlarmChanges();
                break;
            case InternalRaftRequest.AuthRoleGrantPermissionFieldNumber:
                ReportUnintendedRights(InternalRaftRequest.Parser.ParseFrom(entry).AuthRoleGrantPermission.Name);
                break;
            case 0 when !_hasToldV2 && V2Keys.PathOf(entry) is { } path:
                _hasToldV2 = true;
                Log.IgnoredV2Write(_log, path);
                break;
            default:
                _notices.ReportVersionChange();
                break;
        }
    }

    private void ReportUnintendedRights(string roleName)
    {
        if (_store.Auth.HasUnintendedRights(roleName))
            Log.KeptUnintendedRight(_log, roleName);
    }

    private double GrantedTtl(ReadOnlySpan<byte> entry)
    {
        LeaseGrantRequest request = InternalRaftRequest.Parser.ParseFrom(entry).LeaseGrant;
        return _store.Leases.GrantedTtl(request.TTL);
    }
}
