using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Usage;

/// <summary>Enforces the quotas of prefixes. Only the member that receives a put checks it, before proposing it. So
/// members with different quotas, and etcd members, cannot diverge. Writes that are already in progress can exceed a
/// quota. Thread-safe.</summary>
internal sealed class PrefixQuotas
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly UsageReader _usage;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly PutChecks.PutTest _allows;
    private volatile State[] _states = [];

    public PrefixQuotas(UsageReader usage, TimeProvider time, ILogger log) =>
        (_usage, _time, _log, _allows) = (usage, time, log, Allows);

    public bool IsAnyHistoryHalfFull => Read().Any(each => each.Usage.HistoryBytes > each.Quota.HistoryBytes / 2);

    /// <summary>Each quota with the cost of its prefix, and the number of writes that it did not allow.</summary>
    public IEnumerable<(PrefixQuota Quota, KeyUsage Usage, long Refused)> Read() => _states.Select(each =>
        (each.Quota, CostOf(each.Quota), Interlocked.Read(ref each.Refused)));

    /// <param name="quotas">Sorted, and not nested.</param>
    public void Replace(IEnumerable<PrefixQuota> quotas)
    {
        var refused = _states.ToDictionary(each => each.Quota.Prefix, each => Interlocked.Read(ref each.Refused));
        _states = [.. quotas.Select(each => new State(each) { Refused = refused.GetValueOrDefault(each.Prefix) })];
    }

    public bool AllowsPut(ReadOnlySpan<byte> request) =>
        _states.Length == 0 || !PutRequestView.TryRead(request, out PutRequestView put) || Allows(put);

    /// <summary>Either branch may run, so the puts of both must be allowed.</summary>
    public bool AllowsTxn(ReadOnlySpan<byte> request) => _states.Length == 0 || PutChecks.All(request, _allows);

    private KeyUsage CostOf(PrefixQuota quota) => PrefixQuota.CostOf(_usage.Of(quota.Start, quota.End));

    private bool Allows(in PutRequestView put)
    {
        if (Find(put.Key) is not { Quota: var quota } state)
            return true;
        KeyUsage usage = CostOf(quota);
        if (!quota.IsExceededBy(usage)
            || quota.StillAllows(usage, _usage.OfKey(put.Key), put.Key.Length + put.Value.Length))
        {
            return true;
        }

        // Refused clients retry hard, so the log gets one line a minute.
        (long refused, long now, long last) =
            (Interlocked.Increment(ref state.Refused), _time.GetTimestamp(), Interlocked.Read(ref state.LoggedAt));
        if ((last == 0 || _time.GetElapsedTime(last, now) >= LogInterval)
            && Interlocked.CompareExchange(ref state.LoggedAt, now, last) == last)
        {
            UsageLog.Exceeded(
                _log, quota.Prefix, usage.Bytes, quota.Bytes, usage.HistoryBytes, quota.HistoryBytes, !quota.OnlyWarns,
                refused);
        }

        return quota.OnlyWarns;
    }

    private State? Find(ReadOnlySpan<byte> key)
    {
        State[] states = _states;
        for ((int low, int high) = (0, states.Length - 1); low <= high;)
        {
            int middle = (low + high) / 2;
            if (key.StartsWith(states[middle].Quota.Start))
                return states[middle];
            (low, high) =
                key.SequenceCompareTo(states[middle].Quota.Start) < 0 ? (low, middle - 1) : (middle + 1, high);
        }

        return null;
    }

    private sealed class State(PrefixQuota quota)
    {
        public long Refused;
        public long LoggedAt;

        public PrefixQuota Quota => quota;
    }
}
