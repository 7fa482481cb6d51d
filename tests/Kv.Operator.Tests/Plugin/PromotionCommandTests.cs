namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs the commands that promote the standby west, at a site that has no node for its third member.</summary>
public sealed class PromotionCommandTests : IDisposable
{
    private const string Script = """
        case "$*" in
        create*) cat > created; echo '{"metadata":{"name":"r"}}';;
        patch*kvrestores*) touch confirmed;;
        *kvrestores*/r*) if test -f confirmed; then cat done; else cat planned; fi;;
        *kvrestores* | *kvusers*) echo '{"items":[]}';;
        */west*) if test -f confirmed; then cat promoted; else cat standby; fi;;
        */east*) echo '{"metadata":{"name":"east"},"spec":{"hibernated":true},"status":{"clusterId":"e1"}}';;
        esac
        """;

    private readonly ScriptedKubectl _kubectl = new(Script);

    public PromotionCommandTests()
    {
        WritePlan("Result: It serves.");
        _kubectl.Write("done", """{"status":{"phase":"Done","endedAt":"now"}}""");
        _kubectl.Write("standby", """{"metadata":{"name":"west"},"status":{"standby":{"sourceId":"e1"}}}""");
        _kubectl.Write("promoted", """
            { "metadata": { "name": "west", "namespace": "prod" }, "spec": { "replicas": 3 },
              "status": { "clusterId": "b2", "readyReplicas": 2, "conditions": [
                { "type": "Available", "status": "True" }, { "type": "SourceNotified", "status": "True" },
                { "type": "Degraded", "status": "True", "reason": "PodUnschedulable",
                  "lastTransitionTime": "2020-01-01T00:00:00Z" }] } }
            """);
    }

    [Theory]
    [InlineData("promote west --force")]
    [InlineData("switchover east --to-cluster=west")]
    public async Task The_command_says_to_move_the_clients_although_a_member_cannot_start(string command)
    {
        (int code, string output, string error) = await _kubectl.RunPluginAsync($"{command} --yes --wait-minutes=1");

        Assert.True(code == 0, error);
        Assert.Matches("(?s)Move the clients.*Warning: west takes writes, but only 2 of its 3 members", output);
        Assert.Contains("kubectl kv standby west", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_plan_is_a_list()
    {
        WritePlan(@"Result: It serves.\nLost: Writes. Leases.");

        (_, string output, _) = await _kubectl.RunPluginAsync("promote west --force");

        Assert.StartsWith("Result: It serves.\nLost: Writes. Leases.\n", output, StringComparison.Ordinal);
    }

    public void Dispose() => _kubectl.Dispose();

    /// <param name="summary">The plan's summary, escaped for JSON.</param>
    private void WritePlan(string summary) => _kubectl.Write(
        "planned", $$"""{"status":{"phase":"AwaitingConfirmation","plan":{"id":"p","summary":"{{summary}}" } } }""");
}
