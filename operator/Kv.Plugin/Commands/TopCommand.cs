using System.CommandLine;
using Google.Protobuf;
using Grpc.Core;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Store;
using Kvoperator;

namespace Kv.Plugin.Commands;

/// <summary>Shows which key prefixes fill the store, from the counts that a member keeps.</summary>
internal static class TopCommand
{
    private const int RowsMax = 1000;

    private static readonly Option<string?> Prefix = Invocation.Text("--prefix", "show only the keys below it");
    private static readonly Option<string?> Separator = Invocation.Text("--separator", "ends a level; default: /");
    private static readonly Option<int> Depth = Invocation.Number("--depth", "the levels in a prefix", 2);
    private static readonly Option<int> Limit = Invocation.Number("--limit", "the rows to show", 20);
    private static readonly Option<bool> Callers = new("--callers") { Description = "show the member's callers" };

    /// <summary>This flag has no effect. It is accepted so that scripts for release 10.6.0 keep working.</summary>
    private static readonly Option<string> History = new("--history") { Hidden = true };

    private static readonly Option<string> Order = new Option<string>("--sort")
    {
        Description = "the column to sort by; by default the sum of the two sizes",
    }.AcceptOnlyFromAmong("keys", "bytes", "writes");

    public static Subcommand It { get; } = Subcommand.Of(
        "top",
        "Shows the prefixes with the most keys, bytes and writes, or the busiest callers",
        [
            Invocation.Cluster, Prefix, Depth, Separator, Order, Limit, Callers, History, Invocation.Member,
            Invocation.Secret, Invocation.Output,
        ],
        RunAsync);

    private static async Task<int> RunAsync(Invocation run)
    {
        if ((run.Of(Separator) ?? "/") is not [< '\x80' and var separator] || run.Of(Depth) < 1)
            throw new PluginException("--separator must be one ASCII character, and --depth at least 1");
        using StoreSession session = await StoreCommands.OpenAsync(run);
        CallInvoker calls = await session.ConnectAsync(run.Interrupted);
        var request = new PrefixesRequest
        {
            Prefix = ByteString.CopyFromUtf8(run.Of(Prefix) ?? ""),
            Depth = Math.Min(run.Of(Depth), 16),
            Separator = $"{separator}",
            Limit = RowsMax,
        };
        PrefixesResponse usage =
            await new StoreUsage.StoreUsageClient(calls).PrefixesAsync(request, cancellationToken: run.Interrupted);
        if (run.Of(Callers))
            ShowCallers(run, usage.Callers);
        else
            ShowUsage(run, usage);
        return 0;
    }

    private static void ShowUsage(Invocation run, PrefixesResponse usage)
    {
        QuotaRow[] fullest =
        [
            .. usage.Quotas.OrderByDescending(each => each.IsExceeded).ThenByDescending(ShareOf).Take(run.Of(Limit)),
        ];
        if (run.WantsData)
        {
            run.WriteData(UsageFacts.Of(Largest(run, usage.Prefixes), fullest));
            return;
        }

        ShowPrefixes(run, usage);
        run.Screen.Line("WRITES and HISTORY count old values and deletions, which stay until the next compaction.");
        if (usage.Quotas.Count == 0)
            return;
        run.Screen.Line();
        run.Screen.Table(
            ["QUOTA", "BYTES", "HISTORY", "STATE"],
            fullest.Select(each => (
                new[]
                {
                    each.Usage.Prefix, $"{Screen.Bytes(each.Usage.Bytes)} of {Screen.Bytes(each.BytesMax)}",
                    $"{Screen.Bytes(each.Usage.HistoryBytes)} of {Screen.Bytes(each.HistoryBytesMax)}",
                    !each.IsExceeded ? "ok" : each.OnlyWarns ? "exceeded, only warns" : "exceeded, refuses new keys",
                },
                each.IsExceeded ? Tone.Bad : Tone.Plain)));
        run.Screen.Line("A quota also counts what the database needs for each revision.");

        static double ShareOf(QuotaRow row) => (double)row.Usage.Bytes / row.BytesMax;
    }

    private static void ShowCallers(Invocation run, IReadOnlyList<CallerRow> callers)
    {
        IEnumerable<CallerRow> busiest = callers
            .OrderByDescending(each => run.Of(Order) == "bytes" ? each.ResponseBytes : each.Requests)
            .Take(run.Of(Limit));
        if (run.WantsData)
        {
            run.WriteData(UsageFacts.Of(busiest));
            return;
        }

        run.Screen.Table(
            ["CALLER", "KIND", "REQUESTS", "RESPONSES"],
            busiest.Select(each => (
                new[] { each.Name, each.Kind, Screen.Count(each.Requests), Screen.Bytes(each.ResponseBytes) },
                Tone.Plain)));
        run.Screen.Line("These are the calls to one member since it started. Seeing them needs the root role.");
    }

    private static IEnumerable<PrefixRow> Largest(Invocation run, IEnumerable<PrefixRow> rows)
    {
        var sorted = rows.OrderByDescending(each => run.Of(Order) switch
        {
            "keys" => each.Keys,
            "bytes" => each.Bytes,
            "writes" => each.OldRevisions,
            _ => each.Bytes + each.HistoryBytes,
        });
        return sorted.Take(run.Of(Limit));
    }

    private static void ShowPrefixes(Invocation run, PrefixesResponse usage) =>
        run.Screen.Table(
            ["PREFIX", "KEYS", "BYTES", "WRITES", "HISTORY"],
            Largest(run, usage.Prefixes).Select(each => Row(each.Prefix, [each], Tone.Plain))
                .Append(Row($"all {Screen.Count(usage.Prefixes.Count)}", usage.Prefixes, Tone.Strong)));

    private static (string[], Tone) Row(string prefix, IReadOnlyList<PrefixRow> parts, Tone tone) =>
    (
        [
            prefix, Screen.Count(parts.Sum(each => each.Keys)), Screen.Bytes(parts.Sum(each => each.Bytes)),
            Screen.Count(parts.Sum(each => each.OldRevisions)), Screen.Bytes(parts.Sum(each => each.HistoryBytes)),
        ],
        tone);
}
