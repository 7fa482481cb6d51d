using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Operator.Tests.StatusPage;
using Kv.Plugin.Kube;
using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs <c>kubectl kv standby</c> for the standby west, which has timeline 1 of the cluster a0. The cluster
/// that serves is east, with the ID e1. After its Nth patch, the standby has the state in the file westN.</summary>
public sealed class RedirectionTests : IDisposable
{
    private const string Script = """
        n=$(cat count)
        case "$*" in
        *patch*)
            n=$((n + 1)); echo $n > count
            for word; do case "$word" in --patch=*) echo "${word#--patch=}" > patch$n;; esac; done;;
        *kvusers*) echo '{"items":[]}';;
        */west*) cat west$n;;
        */east*) cat east;;
        esac
        """;

    private const string Command = "standby east -n prod --to-cluster=west --wait-minutes=1";

    private readonly ScriptedKubectl _kubectl = new(Script);

    public RedirectionTests()
    {
        _kubectl.Write("count", "0");
        WriteSource();
    }

    [Theory]
    [InlineData("SourceRestored", "a0")]
    [InlineData("SourceRebuilt", "a0")]
    [InlineData("Gap", "e1")]
    public async Task A_standby_follows_a_later_timeline_in_place(string reason, string held)
    {
        WriteStandby(0, reason, held);
        WriteStandby(1, "Replaying", "e1", timeline: 2);

        (int code, string output, string error) = await _kubectl.RunPluginAsync($"{Command} --yes");

        Assert.True(code == 0, error);
        Assert.Matches($"(?s)^Result: .*\nLost: .*{held} up to revision 7.*\nKept: .*\nNext: .*follows its", output);
        Assert.Equal("""{"spec":{"standby":{"timeline":2}}}""", _kubectl.Read("patch1").Trim());
        Assert.False(_kubectl.Has("patch2"));
    }

    [Fact]
    public async Task A_standby_that_refuses_the_timeline_gets_a_new_volume()
    {
        WriteStandby(0, "SourceSilent", "a0");
        WriteStandby(1, "OtherCluster", "a0");
        WriteStandby(2, "Replaying", "e1", timeline: 2);

        (int code, _, string error) = await _kubectl.RunPluginAsync($"{Command} --yes");

        Assert.True(code == 0, error);
        Assert.Null(_kubectl.ReadJson("patch1").At("spec.standby.setAside"));
        Assert.Equal("a0", _kubectl.ReadJson("patch2").Text("spec.standby.setAside"));
    }

    [Fact]
    public async Task A_standby_of_a_replaced_source_moves_to_the_new_folder_on_a_new_volume()
    {
        WriteStandby(0, "SourceReplaced", "a0", source: "north");
        WriteStandby(1, "Replaying", "e1", timeline: 2);

        (int code, string output, string error) = await _kubectl.RunPluginAsync($"{Command} --yes");

        Assert.True(code == 0, error);
        Assert.Matches("(?s)Kept: The volume .* set aside.*Warning: Nothing shows that east", output);
        JsonNode? standby = _kubectl.ReadJson("patch1").At("spec.standby");
        Assert.Equal(("east", "a0"), (standby.Text("cluster"), standby.Text("setAside")));
    }

    [Theory]
    [InlineData("", "nothing was changed")]
    [InlineData(" --print", "#       timeline: 2")]
    public async Task Nothing_changes_without_consent(string flag, string expected)
    {
        WriteStandby(0, "SourceRestored", "a0");

        (_, string output, string error) = await _kubectl.RunPluginAsync(Command + flag);

        Assert.Contains(expected, output + error, Ordinal);
        Assert.False(_kubectl.Has("patch1"));
    }

    [Fact]
    public async Task A_standby_that_follows_is_left_alone()
    {
        WriteStandby(0, "Replaying", "e1", timeline: 2);

        Assert.Equal(0, (await _kubectl.RunPluginAsync(Command)).Code);
        Assert.False(_kubectl.Has("patch1"));
    }

    [Fact]
    public async Task A_source_that_began_empty_is_refused_with_the_restore_that_it_needs()
    {
        WriteSource(archive: """ "timeline": 2, "earlierLife": { "timeline": 1, "clusterId": "a0" } """);
        WriteStandby(0, "OtherCluster", "a0");

        (_, _, string error) = await _kubectl.RunPluginAsync($"{Command} --yes");

        Assert.EndsWith("kubectl kv restore east -n prod --to latest --timeline 1\n", error, Ordinal);
        Assert.False(_kubectl.Has("patch1"));
    }

    [Fact]
    public async Task A_crashing_archiver_at_the_source_ends_the_command()
    {
        WriteSource(condition: """ "status": "False", "reason": "PodNotRunning", "message": "It has exited." """);
        WriteStandby(0, "SourceRestored", "a0");

        (_, _, string error) = await _kubectl.RunPluginAsync($"{Command} --yes");

        Assert.Matches("archive is not ready.*It has exited.*kubectl kv status east", error);
        Assert.False(_kubectl.Has("patch1"));
    }

    [Theory]
    [InlineData("SourceRestored", "east", @"standby east -n \S+ --to-cluster=west\n")]
    [InlineData("SourceRebuilt", null, @"standby west -n \S+ --context=SOURCE-SITE --to-context=.*current-context..\n")]
    [InlineData("Gap", "east", "standby east ")]
    [InlineData("OtherCluster", "east", "standby east ")]
    [InlineData("SourceReplaced", "east", "standby NEW-SOURCE .* --to-cluster=west\n")]
    public void The_status_leads_to_this_command_and_not_to_a_promotion(string reason, string? source, string command)
    {
        V1KvCluster cluster = PageSamples.Healthy("west");
        (cluster.Spec.Standby, cluster.Status.Phase) = (new() { Cluster = source }, "Standby");
        cluster.Status.Conditions =
        [
            new() { Type = "Following", Status = "False", Reason = reason },
            new() { Type = "Promotable", Status = "False", Reason = reason },
        ];

        string screen = PluginTests.StatusOf(cluster, DateTimeOffset.UtcNow);

        Assert.Matches($"Fault: {reason}\n  What to do [a-z]+: .*\n +kubectl kv {command}", screen);
        Assert.DoesNotMatch("kv promote|NotPromotable", screen);
    }

    public void Dispose() => _kubectl.Dispose();

    private void WriteSource(string archive = "\"timeline\": 2", string condition = "\"status\": \"True\"") =>
        _kubectl.Write("east", $$"""
            { "metadata": { "name": "east", "namespace": "prod", "uid": "east", "generation": 1 },
              "spec": { "archive": { "destination": { "s3": { "bucket": "b" } } } },
              "status": { "observedGeneration": 1, "clusterId": "e1", "archive": { {{archive}} },
                "conditions": [{ "type": "ArchiveReady", {{condition}} }] } }
            """);

    private void WriteStandby(int patches, string reason, string held, int timeline = 1, string source = "east") =>
        _kubectl.Write($"west{patches}", $$"""
            { "metadata": { "name": "west", "namespace": "prod", "uid": "west", "generation": 1 },
              "spec": { "standby": { "cluster": "{{source}}", "destination": { "s3": { "bucket": "b" } } } },
              "status": { "observedGeneration": 1, "phase": "Standby",
                "standby": { "sourceId": "{{held}}", "timeline": {{timeline}}, "revision": 7 },
                "conditions": [{ "type": "Promotable", "status": "True", "reason": "Prepared" },
                  { "type": "Following", "status": "{{reason == "Replaying"}}", "reason": "{{reason}}" }] } }
            """);
}
