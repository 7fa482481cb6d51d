using Etcdserverpb;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Observers;

/// <summary>Logs changes to alarms and the cluster version, and updates their metrics. It detects changes by comparing
/// with the previous state. Not thread-safe.</summary>
internal sealed class ClusterStateReporter
{
    private readonly ServerMetrics _metrics;
    private readonly StoreParts _store;
    private readonly ILogger _log;
    private readonly HashSet<AlarmMember> _alarms = [];
    private string _version;

    public ClusterStateReporter(ServerMetrics metrics, StoreParts store, ILogger log)
    {
        _metrics = metrics;
        _store = store;
        _log = log;
        _version = store.Members.Version;
        ShowVersion();
        foreach (AlarmMember alarm in Reported())
        {
            _alarms.Add(alarm);
            Show(alarm, isRaised: true);
        }
    }

    public void ReportAlarmChanges()
    {
        HashSet<AlarmMember> raised = [.. Reported()];
        foreach (AlarmMember alarm in raised.Where(alarm => !_alarms.Contains(alarm)))
        {
            Show(alarm, isRaised: true);
            Log.RaisedAlarm(_log, Name(alarm), MemberIds.ToText(alarm.MemberID));
        }

        foreach (AlarmMember alarm in _alarms.Where(alarm => !raised.Contains(alarm)))
        {
            Show(alarm, isRaised: false);
            Log.DisarmedAlarm(_log, Name(alarm), MemberIds.ToText(alarm.MemberID));
        }

        _alarms.Clear();
        _alarms.UnionWith(raised);
    }

    public void ReportVersionChange()
    {
        string version = _store.Members.Version;
        if (version == _version)
            return;
        if (_version.Length == 0)
            Log.SetInitialClusterVersion(_log, Short(version));
        else
            Log.UpdatedClusterVersion(_log, Short(version));
        if (Version.TryParse(_version, out Version? before) && Version.Parse(version) < before)
            Log.ReadyToDowngrade(_log, Short(version));
        _version = version;
        ShowVersion();
    }

    // A seal is reported without its guard.
    private IEnumerable<AlarmMember> Reported() =>
        _store.Alarms.Raised(AlarmType.None).Where(alarm => alarm.MemberID != 0 || !_store.Alarms.IsOfSeal(alarm));

    private static string Name(AlarmMember alarm) =>
        Seals.IdOf(alarm) is null ? alarm.Alarm.ToString().ToUpperInvariant() : "SEALED";

    // Metrics and log lines have major and minor only.
    private static string Short(string version) => version[..version.LastIndexOf('.')];

    private void Show(AlarmMember alarm, bool isRaised) =>
        _metrics.SetAlarm(MemberIds.ToText(alarm.MemberID), Name(alarm), isRaised);

    private void ShowVersion()
    {
        if (_version.Length > 0)
            _metrics.SetClusterVersion(Short(_version));
    }
}
