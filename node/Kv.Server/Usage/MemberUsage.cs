using Kv.Ctl.Parsing;
using Kv.Server.Configuration;
using Kv.Server.Metrics;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Usage;

/// <summary>A member's usage by prefix and by caller, and its quotas for prefixes. The metrics and the operator's
/// status page have no login, so a member that requires a login or a certificate hides names from them.</summary>
internal sealed class MemberUsage
{
    public const int PrefixesMax = 200;

    private const int SecondsBetweenSweeps = 300;

    private readonly MvccStore _store;
    private readonly TimeProvider _time;
    private readonly PublicPrefixes _public;
    private readonly Func<bool> _hidesNames;

    /// <exception cref="IOException">The file of --prefix-quotas-file cannot be used.</exception>
    public MemberUsage(
        MvccStore store, NodeConfiguration configuration, Func<bool> isAuthOn, TimeProvider time, ILogger log)
    {
        (_store, _time, Rule) = (store, time, new PrefixRule(configuration.Usage.PrefixDepth));
        Quotas = new PrefixQuotas(store.Usage, time, log);
        File = new QuotaFile(Quotas, configuration.Usage.QuotaFile, configuration.Storage.Files.PrefixQuotas, log);
        File.Open();
        _public = new PublicPrefixes(store.Usage, Quotas);
        _hidesNames = () =>
            !configuration.Usage.AreNamesPublic && (configuration.Tls.Client.ChecksClients || isAuthOn());
    }

    public PrefixRule Rule { get; }

    public PrefixQuotas Quotas { get; }

    public QuotaFile File { get; }

    public CallerUsage Callers { get; } = new();

    public static string NameOf(ReadOnlySpan<byte> prefix) => prefix.IsEmpty ? "(other)" : GoString.Escape(prefix);

    /// <summary>The text that replaces a prefix where there is no login. Empty if the prefix may be shown.</summary>
    public string MaskOf(ReadOnlySpan<byte> prefix, PrefixRule rule)
    {
        ReadOnlySpan<byte> shown = _hidesNames() ? _public.Cut(prefix, rule) : prefix;
        return shown.Length == prefix.Length ? "" : GoString.Escape(shown) + CallerUsage.Hidden;
    }

    public void ReportTo(UsageMetrics metrics) => metrics.Sources = new UsageMetrics.Readers(
        ReadPrefixes,
        () => Quotas.Read().Select(each => new UsageMetrics.Quota(
            each.Quota.Prefix, each.Usage, each.Quota.Bytes, each.Quota.HistoryBytes, each.Quota.OnlyWarns,
            each.Refused)),
        () => (_hidesNames() ? Callers.Totals() : Callers.Rows).Select(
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
        IReadOnlyList<PrefixUsage> rows = _store.Usage.Divide([], Rule, PrefixesMax);
        if (_hidesNames())
            rows = [.. MergePrivate(rows)];
        long[] writes = _store.Writes.Follow(Rule, [.. rows.Select(each => each.Prefix.ToArray())]);
        return [.. rows.Zip(writes, (row, sum) => new UsageMetrics.Prefix(NameOf(row.Prefix.Span), row.Usage, sum))];
    }

    private IEnumerable<PrefixUsage> MergePrivate(IEnumerable<PrefixUsage> rows) => rows
        .Select(row => row with { Prefix = _public.Cut(row.Prefix.Span, Rule).ToArray() })
        .GroupBy(row => NameOf(row.Prefix.Span))
        .Select(same => same.Aggregate((sum, row) => sum with { Usage = sum.Usage.Plus(row.Usage) }));
}
