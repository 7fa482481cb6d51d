using Kv.Ctl.Parsing;
using Kv.Server.Configuration;
using Kv.Server.Metrics;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Usage;

/// <summary>A member's usage by prefix and by caller, and its quotas for prefixes. The metrics have no login, so they
/// name no prefix and no caller unless --usage-public-names is set.</summary>
internal sealed class MemberUsage
{
    public const int PrefixesMax = 200;

    private const int SecondsBetweenSweeps = 300;

    private readonly MvccStore _store;
    private readonly TimeProvider _time;
    private volatile Division? _lastDivision;

    /// <exception cref="IOException">The file of --prefix-quotas-file cannot be used.</exception>
    public MemberUsage(MvccStore store, NodeConfiguration configuration, TimeProvider time, ILogger log)
    {
        (_store, _time, Rule) = (store, time, new PrefixRule(configuration.Usage.PrefixDepth));
        Quotas = new PrefixQuotas(store.Usage, time, log);
        File = new QuotaFile(Quotas, configuration.Usage.QuotaFile, configuration.Storage.Files.PrefixQuotas, log);
        File.Open();
        HidesNames = !configuration.Usage.AreNamesPublic;
    }

    public bool HidesNames { get; }

    public PrefixRule Rule { get; }

    public PrefixQuotas Quotas { get; }

    public QuotaFile File { get; }

    public CallerUsage Callers { get; } = new();

    public static string NameOf(ReadOnlySpan<byte> prefix) => prefix.IsEmpty ? "(other)" : GoString.Escape(prefix);

    public void ReportTo(UsageMetrics metrics) => metrics.Sources = new UsageMetrics.Readers(
        ReadPrefixes,
        () => Quotas.Read().Select((each, index) => new UsageMetrics.Quota(
            HidesNames ? $"(hidden {index + 1})" : each.Quota.Prefix, each.Usage, each.Quota.Bytes,
            each.Quota.HistoryBytes, each.Quota.OnlyWarns, each.Refused)),
        () => (HidesNames ? Callers.Totals() : Callers.Rows).Select(
            each => new UsageMetrics.Caller(each.Kind, each.Name, each.Requests, each.ResponseBytes)),
        () => File.HasFailed);

    public async Task RunAsync(CancellationToken stop)
    {
        int step = File.IsUserFile ? 1 : SecondsBetweenSweeps;
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(step), _time);
        await using CancellationTokenRegistration stopping = stop.Register(timer.Dispose);
        for (long second = step; await timer.WaitForNextTickAsync(CancellationToken.None); second += step)
        {
            File.Refresh();
            if (second % SecondsBetweenSweeps == 0)
                Callers.ForgetIdle();
        }
    }

    private UsageMetrics.Prefix[] ReadPrefixes()
    {
        if (Rule.Depth == 0)
            return [];
        IReadOnlyList<PrefixUsage> rows = Divide();
        if (HidesNames)
        {
            // The empty prefix collects the writes of all keys that no other followed prefix has.
            KeyUsage all = rows.Aggregate(default(KeyUsage), (sum, row) => sum.Plus(row.Usage));
            return [new UsageMetrics.Prefix(CallerUsage.Hidden, all, _store.Writes.Follow(Rule, [[]])[0])];
        }

        long[] writes = _store.Writes.Follow(Rule, [.. rows.Select(each => each.Prefix.ToArray())]);
        return [.. rows.Zip(writes, (row, sum) => new UsageMetrics.Prefix(NameOf(row.Prefix.Span), row.Usage, sum))];
    }

    // Dividing takes a third of a scrape. A write changes the revision, and a compaction the total.
    private IReadOnlyList<PrefixUsage> Divide()
    {
        (long revision, KeyUsage total) = (_store.CurrentRevision, _store.Usage.Of([], []));
        if (_lastDivision is not { } last || last.Revision != revision || last.Total != total)
            _lastDivision = last = new Division(revision, total, _store.Usage.Divide([], Rule, PrefixesMax));
        return last.Rows;
    }

    private sealed record Division(long Revision, KeyUsage Total, IReadOnlyList<PrefixUsage> Rows);
}
