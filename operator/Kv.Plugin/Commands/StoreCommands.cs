using System.CommandLine;
using System.Diagnostics;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Store;

namespace Kv.Plugin.Commands;

/// <summary>The commands that call a member through a forwarded port.</summary>
internal static class StoreCommands
{
    private static readonly Argument<string[]> Etcdctl = new("arguments") { Description = "as for etcdctl" };
    private static readonly Option<string?> Prefix = Invocation.Text("--prefix", "read only the keys below it");
    private static readonly Option<string?> Separator = Invocation.Text("--separator", "ends a level; default: /");
    private static readonly Option<int> Depth = Number("--depth", "the levels in a prefix", 2);
    private static readonly Option<int> Limit = Number("--limit", "the rows to show", 20);
    private static readonly Option<int> History = Number("--history", "the most revisions to read", 1_000_000);

    private static readonly Option<string> Order = new Option<string>("--sort")
    {
        Description = "the column to sort by; by default the larger of the two sizes",
    }.AcceptOnlyFromAmong("keys", "bytes", "writes");

    public static Subcommand[] All { get; } =
    [
        Subcommand.Of(
            "ctl",
            "Runs etcdctl with the cluster's address and credentials",
            [Invocation.Cluster, Etcdctl, Invocation.Member, Invocation.Secret],
            CtlAsync),
        Subcommand.Of(
            "top",
            "Shows the prefixes with the most keys, bytes and writes",
            [Invocation.Cluster, Prefix, Depth, Separator, Order, Limit, History, Invocation.Member, Invocation.Secret],
            TopAsync),
    ];

    /// <summary>Puts <c>--</c> before etcdctl's command, so that all that follows reaches etcdctl unchanged.</summary>
    public static string[] MarkEtcdctlArguments(string[] arguments)
    {
        string[] own = ["-n", "--namespace", "--context", "--kubeconfig", "--as", "--member", "--secret"];
        int words = 0;
        for (int index = 0; index < arguments.Length && arguments[index] != "--"; index++)
        {
            string word = arguments[index];
            if (own.Contains(word.Split('=')[0]))
                index += word.Contains('=') ? 0 : 1;
            else if (++words == 3)
                return [.. arguments[..index], "--", .. arguments[index..]];
            else if (words == 1 && word != "ctl")
                break;
        }

        return arguments;
    }

    private static Option<int> Number(string name, string description, int usual) =>
        new(name) { Description = description, DefaultValueFactory = _ => usual };

    private static Task<StoreSession> OpenAsync(Invocation run) =>
        StoreSession.OpenAsync(run.Kubectl, run.Name, run.Of(Invocation.Member), run.Of(Invocation.Secret));

    private static async Task<int> CtlAsync(Invocation run)
    {
        using StoreSession session = await OpenAsync(run);
        return await session.RunEtcdctlAsync(run.Of(Etcdctl) ?? [], run.Interrupted);
    }

    private static async Task<int> TopAsync(Invocation run)
    {
        if ((run.Of(Separator) ?? "/") is not [< '\x80' and var separator] || run.Of(Depth) < 1)
            throw new PluginException("--separator must be one ASCII character, and --depth at least 1");
        using StoreSession session = await OpenAsync(run);
        var usage = new PrefixUsage(run.Of(Depth), (byte)separator);
        var quiet = Stopwatch.StartNew();
        await usage.MeasureAsync(
            await session.ConnectAsync(run.Interrupted), run.Of(Prefix) ?? "", run.Of(History), Show, run.Interrupted);
        var sorted = usage.Prefixes.OrderByDescending(each => run.Of(Order) switch
        {
            "keys" => each.Value.Keys,
            "bytes" => each.Value.Bytes,
            "writes" => each.Value.Writes,
            _ => Math.Max(each.Value.Bytes, each.Value.WrittenBytes),
        });
        run.Screen.Table(
            ["PREFIX", "KEYS", "BYTES", "WRITES", "WRITTEN"],
            sorted.Take(run.Of(Limit)).Select(each => Row(each.Key, [each.Value], Tone.Plain))
                .Append(Row($"all {Screen.Count(usage.Prefixes.Count)}", [.. usage.Prefixes.Values], Tone.Strong)));
        run.Screen.Line(usage.Revisions is (var first and > 0, var last)
            ? $"Writes are those of the revisions {first} to {last}. They take up space until they are compacted."
            : "The history has no writes since the last compaction.");
        return 0;

        void Show(long keys)
        {
            if (quiet.Elapsed.TotalSeconds < 2)
                return;
            Console.Error.WriteLine($"Read {Screen.Count(keys)} keys.");
            quiet.Restart();
        }
    }

    private static (string[], Tone) Row(string prefix, PrefixUsage.Usage[] parts, Tone tone) =>
    (
        [
            prefix, Screen.Count(parts.Sum(each => each.Keys)), Screen.Bytes(parts.Sum(each => each.Bytes)),
            Screen.Count(parts.Sum(each => each.Writes)), Screen.Bytes(parts.Sum(each => each.WrittenBytes)),
        ],
        tone);
}
