using System.Text.Json.Nodes;
using Grpc.Core;
using Kv.Plugin.Clusters;
using Kv.Plugin.Screens;
using Kv.Plugin.Store;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Tests the plugin on a cluster that was installed again, beside the backups of its earlier life.</summary>
[Quick]
public sealed class EarlierLifeTests
{
    private const string Timeline = """
        { "timeline": 3, "clusterId": "a0", "until": "2026-01-31T12:00:00Z", "untilRevision": 50 }
        """;

    private const string Reported = $$""" "archive": { "earlierLife": {{Timeline}} } """;
    private const string Listed = $$""" "archive": { "earlierTimelines": [{{Timeline}}] } """;
    private const string FromArchive = "kubectl kv restore demo -n prod --to latest --timeline 3\n";
    private const string FromSnapshot = "kubectl kv restore demo -n prod --snapshot last\n";

    [Theory]
    [InlineData(Reported, false, "11:00", 40, FromArchive)]
    [InlineData(Reported, true, "11:00", 40, FromArchive)]
    [InlineData(Reported, true, "13:00", 50, FromArchive)]
    [InlineData(Reported, true, "13:00", 60, FromSnapshot)]
    [InlineData(Reported, true, "15:00", 60, FromArchive)] // This snapshot is of the empty cluster.
    [InlineData(Listed, true, "11:00", 40, FromArchive)]
    [InlineData("\"archive\": {}", true, "11:00", 40, FromSnapshot)]
    public void The_status_says_at_the_top_that_data_is_missing_and_offers_the_newest_write(
        string archive, bool hasForeignBackups, string snapshotTime, int snapshotRevision, string command)
    {
        var snapshots = JsonNode.Parse($$"""
            { "items": [{ "metadata": { "name": "last" }, "spec": { "cluster": "demo" },
              "status": { "phase": "Done", "verified": true, "revision": {{snapshotRevision}},
                "completedAt": "2026-01-31T{{snapshotTime}}:00Z" } }] }
            """);

        string screen = StatusOf(archive, hasForeignBackups, snapshots);

        string title = hasForeignBackups ? "ForeignBackups=True" : "BeganEmpty";
        Assert.Matches($"^prod/demo: .*without the data of an earlier cluster\n\nWarning: {title}", screen);
        Assert.Contains(command, screen, Ordinal);
        Assert.DoesNotMatch("(?s)healthy|Warning: .*Warning: ", screen);
    }

    [Fact]
    public void A_cluster_from_copied_volumes_is_not_said_to_lack_data() => Assert.Matches(
        "(?s)ready\n.*Note: ForeignBackups",
        StatusOf("\"copiedAt\": \"2026-01-31T14:00:00Z\"", hasForeignBackups: true, null));

    [Theory]
    [InlineData("\"lastRecovery\": { \"number\": 1 }")]
    [InlineData($$""" "archive": { "replaced": true, "earlierTimelines": [{{Timeline}}] } """)]
    public void A_cluster_that_was_restored_or_replaced_gets_no_advice_to_restore_older_data(string fields) =>
        Assert.DoesNotMatch("ForeignBackups|kv restore", StatusOf(fields, hasForeignBackups: true, null));

    [Theory]
    [InlineData(null, "root-login")]
    [InlineData("etcdserver: no leader", "root-login")]
    [InlineData("etcdserver: authentication failed, invalid user ID or password", "operator-login")]
    public async Task Only_a_rejected_login_gives_way_to_the_next_one(string? error, string expected)
    {
        using var notes = new StringWriter();
        Task LogIn(Login login) => error is null || login.User != "root"
            ? Task.CompletedTask
            : Task.FromException(new RpcException(new Status(StatusCode.InvalidArgument, error)));

        Login? chosen = await Login.ChooseAsync(
            [new("root-login", "root", "planted"), new("operator-login", "operator", "planted")], LogIn, notes);

        Assert.Equal(expected, chosen?.Secret);
        Assert.Matches(expected == "root-login" ? "^$" : "rejects .* root-login.* operator-login", notes.ToString());
        Assert.DoesNotContain("planted", $"{notes}{chosen}", Ordinal);
    }

    internal static string StatusOf(string fields, bool hasForeignBackups, JsonNode? snapshots)
    {
        var cluster = new ClusterView(JsonNode.Parse($$"""
            { "metadata": { "name": "demo", "namespace": "prod", "creationTimestamp": "2026-01-31T14:00:00Z" },
              "status": { "phase": "Running", "clusterId": "e1", "message": "The cluster is healthy.", {{fields}},
                "conditions": [{ "type": "Ready", "status": "True" },
                  { "type": "ForeignBackups", "status": "{{hasForeignBackups}}", "reason": "Found" }] } }
            """)!);
        using var text = new StringWriter();
        new StatusScreen(new Screen(text, TextReader.Null, int.MaxValue, hasColor: false), cluster, default)
            .Write(pods: null, snapshots);
        return text.ToString();
    }
}
