using System.Runtime.CompilerServices;
using System.Text;
using Kv.Server.Configuration;

namespace Kv.Node.Tests.Configuration;

public sealed class FlagTableTests
{
    private const string Begin = "<!-- flags: generated from FlagList.cs; run FlagTableTests with KV_REWRITE=1 -->\n";
    private const string End = "<!-- end of flags -->\n";

    /// <summary>Flags listed in etcd's documentation.</summary>
    private static readonly string[] Etcd =
    [
        "name", "data-dir", "wal-dir", "snapshot-count", "heartbeat-interval", "election-timeout", "listen-peer-urls",
        "listen-client-urls", "listen-metrics-urls", "max-txn-ops", "max-request-bytes", "initial-cluster-token",
        "auto-compaction-retention", "feature-gates", "peer-trusted-ca-file", "tls-min-version", "discovery-srv",
        "corrupt-check-time", "watch-progress-notify-interval", "max-learners", "log-rotation-config-json", "vv",
    ];

    [Fact]
    public void The_flag_reference_matches_the_flag_table()
    {
        string path = Path.Combine(SourceFolder(), "../../../docs/reference/flags.md");
        string text = File.ReadAllText(path);
        int begin = text.IndexOf(Begin, StringComparison.Ordinal) + Begin.Length;
        int end = text.IndexOf(End, StringComparison.Ordinal);
        Assert.InRange(begin, Begin.Length, end);

        string expected = $"{text[..begin]}\n{ToMarkdown()}{text[end..]}";
        if (Environment.GetEnvironmentVariable("KV_REWRITE") == "1")
            File.WriteAllText(path, expected);
        else
            Assert.Equal(expected, text);
    }

    [Fact]
    public void No_flag_is_missing_or_duplicated()
    {
        Assert.All(Etcd, name => Assert.NotNull(FlagTable.Find(name)));
        Assert.Distinct(FlagTable.All.Select(flag => flag.EnvironmentName));
    }

    [Fact]
    public void Every_default_is_a_value_of_its_kind() =>
        Assert.All(FlagTable.All, flag => Assert.Null(FlagText.FindError(flag, flag.Default)));

    [Fact]
    public void Every_flag_that_is_not_implemented_says_why() =>
        Assert.All(
            FlagTable.All.Where(flag => flag.State is FlagState.Ignored or FlagState.Unsupported),
            flag => Assert.NotEmpty(flag.Reason));

    [Fact]
    public void Help_lists_every_flag_except_removed_ones()
    {
        string usage = FlagTable.ToUsage();

        Assert.All(
            FlagTable.All,
            flag => Assert.Equal(flag.State != FlagState.Removed, usage.Contains($"  --{flag.Name} '")));
    }

    /// <summary>Renders the tables in docs/reference/flags.md.</summary>
    private static string ToMarkdown()
    {
        var text = new StringBuilder();
        foreach (var group in FlagTable.All.GroupBy(flag => flag.Group))
        {
            text.Append("## ").Append(group.Key).Append("\n\n");
            text.Append("| Flag | Default | Description | Status |\n|---|---|---|---|\n");
            foreach (Flag flag in group)
            {
                string value = flag.Default.Length == 0 ? "" : $"`{flag.Default.Replace("|", "\\|")}`";
                text.Append("| `--").Append(flag.Name).Append("` | ").Append(value).Append(" | ");
                text.Append(flag.Description).Append(" | ").Append(FlagTable.Status(flag)).Append(" |\n");
            }

            text.Append('\n');
        }

        return text.ToString();
    }

    private static string SourceFolder([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;
}
