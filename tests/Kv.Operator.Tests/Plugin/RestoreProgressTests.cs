using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs a whole restore. The script in place of kubectl returns the next state at each request.</summary>
public sealed class RestoreProgressTests : IDisposable
{
    private const string Script = """
        next() { head -n 1 "$1"; if [ "$(wc -l < "$1")" -gt 1 ]; then sed -i 1d "$1"; fi; }
        case "$*" in
        *create*) echo '{"metadata":{"name":"r","namespace":"prod"}}';;
        *patch* | *delete*) ;;
        *kvrestores*) next restores;;
        *kvclusters*) next clusters;;
        esac
        """;

    private readonly ScriptedKubectl _kubectl = new(Script);

    public RestoreProgressTests()
    {
        Serve(
            "restores",
            Restore("Preparing", "A volume is bound."), Restore("Preparing", "A Job runs."),
            Restore("AwaitingConfirmation", ""), Restore("Switching", "A pod stops."),
            Restore("Switching", "A pod starts."), """{"status":{"phase":"Done","endedAt":"now"}}""");
        Serve("clusters", Cluster(3, ""), Cluster(1, "A learner joins."), Cluster(1, "It votes."), Cluster(3, ""));
    }

    [Theory]
    [InlineData("", "1 of 3: preparing the data.|2 of 3: switching [^.]*.|3 of 3: adding members, 1 of 3 ready.")]
    [InlineData(" --verbose", "1 .*bound.|1 .*A Job runs.|2 .*stops.|2 .*starts.|3 .*joins.|3 .*It votes.")]
    public async Task A_restore_shows_three_stages_and_the_details_only_on_request(string flag, string stages)
    {
        (int code, string output, string error) = await _kubectl.RunPluginAsync($"restore demo --to=latest -y{flag}");

        Assert.True(code == 0, error);
        IEnumerable<string> shown = output.Split('\n').Where(line => line.StartsWith('['));
        Assert.Matches($"^{stages.Replace("|", "\n", Ordinal)}$", string.Join('\n', shown.Select(StageIn)));
        Assert.EndsWith("\ndemo is ready.\n", output, Ordinal);

        static string StageIn(string line) => line.Split("Stage ")[^1];
    }

    [Fact]
    public async Task The_command_that_withdraws_a_restore_reaches_the_same_site()
    {
        (_, string output, _) =
            await _kubectl.RunPluginAsync("restore demo --to=latest -y --kubeconfig=/sites --context=east;1");

        Assert.Contains("run kubectl delete kvr r '--context=east;1' --kubeconfig=/sites -n prod\n", output, Ordinal);
    }

    [Fact]
    public async Task An_error_from_the_status_cannot_control_the_terminal()
    {
        Serve("restores", """{"status":{"endedAt":"now","message":"No deletion of 'a\u001b[2J\u009b\rb'."}}""");

        (int code, _, string error) = await _kubectl.RunPluginAsync("restore demo --before-deletion-of=a -y");

        Assert.Equal((1, "Error: No deletion of 'a [2J  b'.\n"), (code, error));
    }

    [Fact]
    public void A_stage_that_does_not_advance_says_what_it_waits_for()
    {
        var time = new ManualTime(DateTimeOffset.UnixEpoch);
        var progress = new RestoreProgress(isVerbose: false, time);
        string Show(int ready) => progress.OfRestoredCluster(new(JsonNode.Parse(Cluster(ready, "No node fits."))!));

        Assert.EndsWith("1 of 3 ready.", Show(1), Ordinal);
        time.Advance(RestoreProgress.QuietMax);
        Assert.EndsWith("1 of 3 ready. No node fits.", Show(1), Ordinal);
        Assert.EndsWith("2 of 3 ready.", Show(2), Ordinal);
    }

    public void Dispose() => _kubectl.Dispose();

    private static string Restore(string phase, string message) =>
        $$"""{ "status": { "phase": "{{phase}}", "message": "{{message}}", "plan": { "id": "p" } } }""";

    private static string Cluster(int ready, string message) => $$"""
        { "metadata": { "name": "demo" }, "spec": { "replicas": 3, "archive": { "destination": {} } },
          "status": { "readyReplicas": {{ready}}, "message": "{{message}}",
            "conditions": [{ "type": "Ready", "status": "{{ready == 3}}" }] } }
        """;

    private void Serve(string file, params string[] states) =>
        _kubectl.Write(file, string.Concat(states.Select(each => each.ReplaceLineEndings(" ") + "\n")));
}
