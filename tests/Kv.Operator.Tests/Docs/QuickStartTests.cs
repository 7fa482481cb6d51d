using Kv.Sandbox.ApiServer.Storage;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

/// <summary>Follows the instructions that need no Kubernetes. The programs are already built, so <c>dotnet run</c>
/// starts them directly, in a temporary directory.</summary>
[Collection(DocsCollection.Name)]
public sealed class QuickStartTests : IDisposable
{
    internal const string SandboxPage = "docs/start/quick-start.md";
    internal const string StandalonePage = "docs/standalone/run.md";

    private const string InSandbox =
        """
        ln -s "$PWD/docs" "$KV_FOLDER/docs"
        ln -s "$PWD/tests" "$KV_FOLDER/tests"
        ln -s "$PWD/quick-start.sh" "$KV_FOLDER/quick-start.sh"
        cd "$KV_FOLDER"
        export KV_SANDBOX_PROGRAM=$KV_PROGRAM
        """;

    /// <summary>The node uses etcd's default ports, so it runs in its own network namespace.</summary>
    private const string Alone =
        """
        ip link set lo up
        dotnet() {
          [ "$*" = "run -c Release --project node/Kv.Server" ]
          (cd "$KV_FOLDER" && exec "$KV_PROGRAM") &
          trap "kill $!" EXIT
          for attempt in $(seq 100); do etcdctl endpoint health 2>/dev/null && return; done
        }
        """;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(170);
    private static readonly string SandboxProgram = Path.Combine(AppContext.BaseDirectory, "kv-sandbox");

    private readonly TempDirectory _folder = new();

    [Fact]
    [OutsideGate("The scenarios of the gate run the same sandbox.")]
    public async Task The_quick_start_leads_to_a_put_a_get_a_snapshot_and_a_restore()
    {
        try
        {
            string output = await FollowAsync(FollowTests.Of(SandboxPage), InSandbox, SandboxProgram);

            Assert.Contains("OK\nhello\nworld\n", output, StringComparison.Ordinal);
            Assert.Contains("/demo-restored condition met\nhello\nworld\n", output, StringComparison.Ordinal);
            Assert.DoesNotMatch("Unhealthy|Failed", output);
            Assert.False(Directory.Exists(_folder[".sandbox"]));
        }
        finally
        {
            await StopAsync();
        }
    }

    [Fact]
    [OutsideGate("ClusterTests starts three members without Kubernetes.")]
    public async Task Without_user_namespaces_the_quick_start_runs_three_plain_members()
    {
        const string Script =
            """
            unshare() { echo 'unshare: Operation not permitted' >&2; return 1; }
            export -f unshare
            export KUBECONFIG=mine ETCD_WAL_DIR=$PWD/other ETCDCTL_CACERT=missing
            source ./quick-start.sh
            test "$(etcdctl member list | grep -c ', started,')" = 3
            ./quick-start.sh
            source ./quick-start.sh down
            test "$KUBECONFIG" = mine -a ! -e other -a ! -e .sandbox
            ! grep -qszxF "KV_SANDBOX=$PWD/.sandbox" /proc/*/environ
            """;
        try
        {
            string output = await FollowAsync(DocCommand.Split("", Script.Split('\n')), InSandbox, SandboxProgram);

            Assert.Matches("(?s)needs user namespaces.*hello\nworld\n.*without the operator.*is running", output);
        }
        finally
        {
            await StopAsync();
        }
    }

    [Fact]
    [OutsideGate("The interop tests start nodes without Kubernetes.")]
    public async Task A_standalone_node_serves_a_put_and_a_get()
    {
        string output = await FollowAsync(FollowTests.Of(StandalonePage), Alone, StoreNode.Program, "--net");

        Assert.EndsWith("OK\nhello\nworld\n", output, StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Dispose();

    /// <summary>A detached sandbox outlives a shell that failed or timed out.</summary>
    private async Task StopAsync()
    {
        if (Directory.Exists(_folder[".sandbox"]))
            await FollowAsync([], """cd "$KV_FOLDER" && "$KV_PROGRAM" down""", SandboxProgram);
    }

    private Task<string> FollowAsync(
        IEnumerable<DocCommand> commands, string prelude, string program, params string[] namespaces)
    {
        var variables = new Dictionary<string, string>
        {
            ["KV_FOLDER"] = _folder.Path,
            ["TMPDIR"] = _folder.Path,
            ["KV_PROGRAM"] = program,
            ["KUBECACHEDIR"] = _folder["cache"],
            ["ETCDCTL_API"] = "3",
        };
        return DocShell.RunAsync(
            commands.Select(each => (each.Text, each.Text)), prelude, variables, WaitTimeout, namespaces);
    }
}
