using System.Text.Json.Nodes;
using Kv.Operator.Resources.Networking;
using Kv.Operator.Tests.Kubernetes;
using Microsoft.AspNetCore.Builder;
using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Tests <c>kubectl kv dashboard</c> with a script for kubectl, and a web server for the far end of the
/// forward.</summary>
public sealed class DashboardTests : IAsyncLifetime
{
    private const string Script = $$"""
        [ -e stop ] && . ./stop
        case "$*" in
          *--all-namespaces*) [ -e confined ] && { echo 'pods is forbidden' >&2; exit 1; }; cat pods ;;
          "--namespace=ops get "*" --selector={{IngressRules.OperatorLabel}}") cat pods ;;
          "--namespace=ops get "*lease/kv-operator) printf '{"spec":{"holderIdentity":"%s"} }' "$(cat holder)" ;;
          *" get "*) echo '{"items":[]}' ;;
          *port-forward*)
            [ -e no-forward ] && { echo 'cannot create resource "pods/portforward"' >&2; exit 1; }
            echo $$ >> pids; echo "$*" >> forwards
            echo "Forwarding from $(cat address) -> 9090"; exec sleep 120 ;;
        esac
        """;

    private readonly ScriptedKubectl _kubectl = new(Script);
    private WebApplication _page = null!;
    private volatile int _status = 200;

    private Uri Address => new(_page.Urls.Single());

    public async ValueTask InitializeAsync()
    {
        _page = await LocalWebApplication.StartAsync(app => app.Run(context =>
        {
            context.Response.StatusCode = _status;
            return Task.CompletedTask;
        }));
        _kubectl.Write("address", Address.Authority);
        _kubectl.Write("holder", "op-b_1");
        _kubectl.Write("output", "");
        WritePods(Pod("op-a"), Pod("op-b"));
    }

    public async ValueTask DisposeAsync()
    {
        await _page.DisposeAsync();
        _kubectl.Dispose();
    }

    [Fact]
    public async Task The_address_stays_through_a_change_of_leader_and_a_restart_and_a_signal_ends_every_forward()
    {
        Task<(int Code, string Output, string Error)> run = _kubectl.RunPluginAsync("dashboard");
        await UntilLastLineAsync("Forwarding to ops/op-b.");
        _kubectl.Write("holder", "");
        await UntilLastLineAsync("has won the leader election yet");
        _kubectl.Write("holder", "op-a_2");
        await UntilLastLineAsync("Forwarding to ops/op-a.");
        _status = 502;
        await UntilLastLineAsync("answers with the HTTP status 502");
        _status = 200;
        await UntilLastLineAsync("Forwarding to ops/op-a.");
        _kubectl.Write("stop", "kill $PPID");
        (int code, string output, string error) = await run;

        Assert.Equal((0, ""), (code, error));
        Assert.StartsWith($"The status page is at {Address}\n", output, Ordinal);
        string[] forwards = Lines("forwards");
        Assert.Equal("--namespace=ops port-forward --address=127.0.0.1 pod/op-b 0:9090", forwards[0]);
        Assert.InRange(forwards.Length, 3, 100);
        Assert.All(forwards[1..], forward => Assert.Equal(
            $"--namespace=ops port-forward --address=127.0.0.1 pod/op-a {Address.Port}:9090", forward));
        AssertNoForwardIsLeft();

        Task UntilLastLineAsync(string end) =>
            Soon.IsTrueAsync(() => run.IsCompleted || _kubectl.Read("output").EndsWith($"{end}\n", Ordinal));
    }

    [Fact]
    public async Task The_only_running_pod_needs_no_lease_and_a_named_namespace_needs_no_search()
    {
        JsonObject leaving = Pod("op-b");
        leaving["metadata"]!["deletionTimestamp"] = "2030-01-01T00:00:00Z";
        WritePods(Pod("op-a"), leaving, Pod("op-c", phase: "Pending"));
        _kubectl.Write("confined", "");

        Task<(int Code, string Output, string Error)> run = _kubectl.RunPluginAsync("dashboard -n ops --port 8123");
        await Soon.IsTrueAsync(() => run.IsCompleted || _kubectl.Read("output").Contains("Forwarding", Ordinal));
        _kubectl.Write("stop", "kill $PPID");

        Assert.Equal(0, (await run).Code);
        Assert.EndsWith(" pod/op-a 8123:9090", Lines("forwards")[0], Ordinal);
    }

    [Theory]
    [InlineData("TERM", new[] { 0 })]
    [InlineData("INT", new[] { 0, 130 })] // A slow machine can delay a signal so long that it skips the cleanup.
    public async Task Repeated_signals_leave_no_forward(string signal, int[] codes)
    {
        Task<(int Code, string Output, string Error)> run = _kubectl.RunPluginAsync("dashboard");
        await Soon.IsTrueAsync(() => run.IsCompleted || _kubectl.Read("output").Contains("Forwarding", Ordinal));

        // The plugin ends this script when it has handled the first signal.
        _kubectl.Write("stop", $"for each in $(seq 100); do kill -{signal} $PPID && env true || exit; done");
        (int code, _, string error) = await run;

        Assert.Equal("", error);
        Assert.Contains(code, codes);
        AssertNoForwardIsLeft();
    }

    [Theory]
    [InlineData("confined", "dashboard", "(?s)pods is forbidden.*name the operator's with --namespace")]
    [InlineData("no-forward", "dashboard", "cannot forward a port: .*pods/portforward")]
    [InlineData("nothing", "dashboard -n data", "no pod of the operator is running in the namespace data")]
    [InlineData("nothing", "dashboard --port 70000", "--port must be a number up to 65535, and not 70000")]
    public async Task An_error_names_its_cause(string file, string command, string pattern)
    {
        _kubectl.Write(file, "");

        await MustFailAsync(command, pattern);
    }

    [Fact]
    public async Task A_page_that_is_turned_off_is_an_error()
    {
        _status = 404;

        await MustFailAsync("dashboard", "the status page of op-b is turned off.*config.statusPage=true");
        Assert.False(Directory.Exists($"/proc/{Lines("pids").Single()}"));
    }

    [Fact]
    public async Task The_search_must_find_exactly_one_namespace()
    {
        WritePods();
        await MustFailAsync("dashboard", "no namespace has a pod of the operator");

        WritePods(Pod("op-a"), Pod("op-a", space: "team"));
        await MustFailAsync("dashboard", "choose one with --namespace: ops, team");
    }

    private static JsonObject Pod(string name, string space = "ops", string phase = "Running") => JsonNode.Parse(
        $$"""
        { "metadata": { "name": "{{name}}", "namespace": "{{space}}" }, "status": { "phase": "{{phase}}" },
          "spec": { "containers": [
            { "name": "mesh", "ports": [ { "name": "metrics", "containerPort": 4191 } ] },
            { "name": "kv-operator", "ports": [
              { "name": "health", "containerPort": 8081 }, { "name": "metrics", "containerPort": 9090 } ] } ] } }
        """)!.AsObject();

    private void WritePods(params JsonNode[] pods) =>
        _kubectl.Write("pods", new JsonObject { ["items"] = new JsonArray(pods) }.ToJsonString());

    private void AssertNoForwardIsLeft() =>
        Assert.All(Lines("pids"), pid => Assert.False(Directory.Exists($"/proc/{pid}")));

    private string[] Lines(string file) => _kubectl.Read(file).TrimEnd().Split('\n');

    private async Task MustFailAsync(string command, string pattern)
    {
        (int code, string output, string error) = await _kubectl.RunPluginAsync(command);

        Assert.Equal((1, ""), (code, output));
        Assert.Matches(pattern, error);
    }
}
