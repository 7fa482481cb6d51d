using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using static System.StringComparison;
using YamlReader = Kv.Sandbox.Json.YamlReader;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs <c>kubectl kv status</c> without a name, with a script in place of kubectl.</summary>
public sealed class FleetStatusTests : IDisposable
{
    private const string Script = """
        case "$*" in
        *config*jsonpath*) echo shop; exit;;
        *config*view*) cat config; exit;;
        esac
        echo "$*" >> calls
        case "$*" in
        *kvclusters*/*) cat one;;
        *kvclusters*) cat clusters;;
        *pods*) cat pods;;
        *kvsnapshots*) cat snapshots;;
        esac
        """;

    private readonly ScriptedKubectl _kubectl = new(Script);

    public FleetStatusTests() => _kubectl.Write("config", """
        { "current-context": "east",
          "contexts": [{ "name": "east", "context": { "cluster": "e" } },
            { "name": "proxied", "context": { "cluster": "p" } }],
          "clusters": [{ "name": "e", "cluster": { "server": "https://east.example:6443" } },
            { "name": "p", "cluster": { "server": "https://proxy.example/sites/p" } }] }
        """);

    [Fact]
    public async Task Twelve_clusters_are_listed_worst_first_with_a_first_command_for_each_that_needs_attention()
    {
        JsonNode[] fleet = Healthy(12);
        Report(fleet[3], "Today", "MemberDown", "kv3-1 is unhealthy.");
        Report(fleet[9], "Now", "QuorumLost", "The cluster has lost its quorum.");
        fleet[5].RemoveAt("status.restorableUntil");
        fleet[6].RemoveAt("status.restorableUntil");
        fleet[6].RemoveAt("status.attention");
        Serve(fleet);

        (int code, string output, _) = await _kubectl.RunPluginAsync("status -A --context=east");

        TestContext.Current.TestOutputHelper?.WriteLine(output);
        string[] rows = output.Split("\n\n")[0].Split('\n')[1..];
        Assert.Equal((2, 12), (code, rows.Length));
        Assert.Equal(["team0/kv3", "team0/kv9"], rows[..2].Select(row => row.Split(' ')[0]).Order());
        Assert.All(rows[2..], row => Assert.Matches(@"^team\d/kv\d+ +None +- +Running +1/1 ", row));
        Assert.Matches(@"team0/kv9 +Now +QuorumLost +Running +1/1 +5m ago +11\.0\.0\n", output);
        Assert.Matches("team2/kv5 .* none +11", output);
        Assert.Matches("team0/kv6 .* unknown +11", output);
        Assert.Contains("Clusters that need attention: 2 of 12.", output, Ordinal);
        Assert.Matches(
            "\nteam0/kv3: MemberDown\n  kv3-1 is unhealthy.\n  What .*\n +kubectl .*kv3.* -n team0 --context=east",
            output);
    }

    [Fact]
    public async Task A_cluster_that_waits_beside_earlier_backups_is_not_said_to_have_none()
    {
        JsonNode[] fleet = Healthy(1);
        fleet[0].RemoveAt("status.restorableUntil");
        fleet[0].SetAt(
            "status.conditions", JsonNode.Parse("""[{"type":"Degraded","status":"True","reason":"EarlierLife"}]"""));
        Serve(fleet);

        (_, string output, _) = await _kubectl.RunPluginAsync("status -A");

        Assert.Matches("team0/kv0 +Now +EarlierLife .* earlier life ", output);
    }

    [Fact]
    public async Task A_name_that_is_copied_from_the_listing_gets_a_hint()
    {
        (int code, _, string error) = await _kubectl.RunPluginAsync("status shop/demo");

        Assert.Equal(1, code);
        Assert.Contains("Give the name alone, and its namespace with -n.", error, Ordinal);
    }

    [Fact]
    public async Task The_other_problems_of_a_cluster_are_named()
    {
        JsonNode[] fleet = Healthy(1);
        Report(fleet[0], "Now", "QuorumLost", "The cluster has lost its quorum.");
        fleet[0].SetAt("status.observedAt", DateTime.UtcNow.AddHours(-1));
        Serve(fleet);

        (_, string output, _) = await _kubectl.RunPluginAsync("status -A");

        Assert.Matches(@"(?s) \+1 .*It also has: \w+\. To see them, run kubectl kv status kv0 -n team0
", output);
    }

    [Fact]
    public async Task A_more_urgent_problem_comes_first_whatever_the_names()
    {
        JsonNode[] fleet = Healthy(3);
        fleet[1].Items("status.members")[0]["repairedAt"] = DateTime.UtcNow;
        fleet[1].SetAt("status.observedAt", DateTime.UtcNow);
        Report(fleet[2], "Now", "QuorumLost", "The cluster has lost its quorum.");
        Serve(fleet);

        (_, string output, _) = await _kubectl.RunPluginAsync("status -A");

        Assert.Matches("^CLUSTER.*\nteam2/kv2 +Now .*\nteam1/kv1 +Soon .*\nteam0/kv0 +None ", output);
        Assert.Matches("(?s)team1/kv1: MemberRepaired.*\n +kubectl .*kv1.* -n team1", output);
    }

    [Theory]
    [InlineData("status -A", "--raw=")]
    [InlineData("status -A --context=proxied", "--chunk-size=0 --all-namespaces")]
    [InlineData("status", "--chunk-size=0")]
    public async Task The_requests_are_the_same_for_any_number_of_clusters(string command, string singleRequest)
    {
        Serve(Healthy(2));
        Assert.Equal(0, (await _kubectl.RunPluginAsync(command)).Code);
        string few = _kubectl.Read("calls");
        _kubectl.Write("calls", "");
        Serve(Healthy(1000));

        (int code, string output, _) = await _kubectl.RunPluginAsync(command);

        Assert.Equal((0, few), (code, _kubectl.Read("calls")));
        Assert.Matches($"^(.*get .*{singleRequest}.*\n){{2}}$", few);
        Assert.EndsWith("\nNo cluster needs attention.\n", output, Ordinal);
    }

    [Fact]
    public async Task A_cluster_is_compared_only_with_the_pods_of_its_own_namespace()
    {
        JsonNode[] fleet = [Cluster("demo", "east"), Cluster("demo", "west")];
        Serve(fleet, withPods: fleet[..1]);

        (int code, string output, _) = await _kubectl.RunPluginAsync("status -A");

        Assert.Equal(2, code);
        Assert.Matches("\nwest/demo +Now +PodsNotReady +Unknown +0/1 .*\neast/demo +None ", output);
    }

    [Fact]
    public async Task One_cause_in_a_large_fleet_is_explained_only_so_often()
    {
        Serve(Healthy(FleetScreen.ExplainedMax + 1), withPods: []);

        (_, string output, _) = await _kubectl.RunPluginAsync("status -A");

        Assert.Equal(FleetScreen.ExplainedMax, output.Split(": PodsNotReady\n").Length - 1);
        Assert.Contains("select fewer clusters", output, Ordinal);
    }

    [Theory]
    [InlineData("status", "^team0/kv0: Running, 1 of 1 ready\n")]
    [InlineData("status -l team=shop", "^CLUSTER ")]
    [InlineData("status -ojson", "^{\n  \"items\": ")]
    public async Task The_only_cluster_of_a_namespace_is_shown_in_full_unless_a_list_is_wanted(
        string command, string start)
    {
        Serve(Healthy(1));

        Assert.Matches(start, (await _kubectl.RunPluginAsync(command)).Output);
    }

    [Fact]
    public async Task Scripts_get_the_same_facts_and_exit_code_in_both_formats_and_for_one_cluster()
    {
        JsonNode[] fleet = Healthy(2);
        Report(fleet[1], "Now", "QuorumLost", "no: \"yes\"\n# 1e3");
        Serve(fleet);
        _kubectl.Write("one", fleet[1].ToJsonString());

        (int jsonCode, string json, _) = await _kubectl.RunPluginAsync("status -A -o json");
        (int yamlCode, string yaml, _) = await _kubectl.RunPluginAsync("status -A -o yaml");
        (int oneCode, string one, _) = await _kubectl.RunPluginAsync("status kv1 -n team1 -o json");

        Assert.Equal((2, 2, 2), (jsonCode, yamlCode, oneCode));
        JsonNode[] items = JsonNode.Parse(json).Items("items");
        Assert.Equal(["kv1 Now", "kv0 None"], items.Select(each => $"{each["name"]} {each["attention"]}"));
        JsonNode problem = Assert.Single(items[0].Items("problems"));
        Assert.Equal(("QuorumLost", "no: \"yes\"\n# 1e3"), (problem.Text("reason"), problem.Text("message")));
        Assert.Contains(" -n team1", problem.Text("command"), Ordinal);
        Assert.Equal(JsonNode.Parse(json)!.ToJsonString(), YamlReader.Read(yaml).Single().ToJsonString());
        Assert.True(JsonNode.DeepEquals(items[0], JsonNode.Parse(one)), one);
    }

    [Theory]
    [InlineData("status", """{"items":[]}""", "the namespace shop has no KvCluster.")]
    [InlineData("status -A -l a=b", """{"items":[]}""", "no namespace has a KvCluster that matches a=b")]
    [InlineData("status -A", "<html>", "something other than the JSON")]
    [InlineData("status -A", null, "clusters")]
    [InlineData("status demo -A", null, "but not both")]
    public async Task If_there_is_no_answer_the_exit_code_is_not_that_of_a_problem(
        string command, string? clusters, string message)
    {
        if (clusters is not null)
            _kubectl.Write("clusters", clusters);

        (int code, string output, string error) = await _kubectl.RunPluginAsync(command);

        Assert.Equal((1, ""), (code, output));
        Assert.Contains(message, error, Ordinal);
    }

    [Theory]
    [InlineData("status -A")]
    [InlineData("status -A -o yaml")]
    public async Task A_status_cannot_reverse_the_rest_of_a_line(string command)
    {
        JsonNode[] fleet = Healthy(1);
        Report(fleet[0], "Now", "QuorumLost", "a\u202Eb\u2067c");
        Serve(fleet);

        (_, string output, _) = await _kubectl.RunPluginAsync(command);

        Assert.Matches(@"a( |\\u202e)b( |\\u2067)c", output);
    }

    [Theory]
    [InlineData("status -A")]
    [InlineData("status -A -o json")]
    [InlineData("status -A -o yaml")]
    public async Task A_status_cannot_control_the_terminal_or_forge_a_row(string command)
    {
        const string Planted = "a\e[2J\u009b\nforged";
        JsonNode[] fleet = Healthy(2);
        Report(fleet[0], "Now", Planted, Planted);
        (fleet[1]["status"]!["phase"], fleet[1]["status"]!["release"]) = (Planted, Planted);
        Serve(fleet);

        (_, string output, _) = await _kubectl.RunPluginAsync(command);

        Assert.Contains("forged", output, Ordinal);
        Assert.DoesNotMatch(@"[\p{Cc}-[\n]]|\nforged", output);
    }

    public void Dispose() => _kubectl.Dispose();

    private static JsonNode[] Healthy(int count) =>
        [.. Enumerable.Range(0, count).Select(number => Cluster($"kv{number}", $"team{number % 3}"))];

    private static JsonNode Cluster(string name, string space) => JsonNode.Parse($$"""
        { "metadata": { "name": "{{name}}", "namespace": "{{space}}" }, "spec": { "replicas": 1 },
          "status": { "phase": "Running", "attention": "None", "release": "11.0.0", "readyReplicas": 1,
            "restorableUntil": "{{DateTime.UtcNow.AddMinutes(-5):O}}",
            "members": [{ "name": "{{name}}-0", "healthy": true }] } }
        """)!;

    private static JsonNode PodOf(JsonNode cluster) => JsonNode.Parse($$"""
        { "metadata": { "name": "{{cluster.Name()}}-0", "namespace": "{{cluster.Text("metadata.namespace")}}",
            "labels": { "kvoperator.io/cluster": "{{cluster.Name()}}" } },
          "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] } }
        """)!;

    private static void Report(JsonNode cluster, string urgency, string reason, string message)
    {
        var problem = new JsonObject { ["reason"] = reason, ["message"] = message };
        JsonNode degraded = problem.DeepClone();
        (degraded["type"], degraded["status"]) = ("Degraded", "True");
        (problem["urgency"], problem["advice"]) = (urgency, "Look at the pods.");
        cluster.SetAt("status.attention", urgency);
        cluster.SetAt("status.problems", new JsonArray(problem));
        cluster.SetAt("status.conditions", new JsonArray(degraded));
    }

    private void Serve(JsonNode[] clusters, JsonNode[]? withPods = null)
    {
        _kubectl.Write("clusters", JsonPaths.Nest("items", JsonPaths.CopyOf(clusters)).ToJsonString());
        _kubectl.Write("pods", JsonPaths.Nest("items", JsonPaths.ArrayOf(withPods ?? clusters, PodOf)).ToJsonString());
    }
}
