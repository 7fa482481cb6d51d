using System.Diagnostics;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Testing;

namespace Kv.Operator.Tests.Resources;

/// <summary>Runs the real kv-node with the arguments of a generated pod. It listens on fixed ports at every
/// address, so it gets its own network namespace, as in Kubernetes.</summary>
public sealed class ResumeTests : IDisposable
{
    private static readonly ClusterLayout Demo = new(
        new V1KvCluster
        {
            Metadata = new V1ObjectMeta { Name = "demo", NamespaceProperty = "default", Uid = "u-1" },
            Spec = new KvClusterSpec { Tls = Ports.Plain },
        },
        new OperatorDefaults());

    private readonly TempDirectory _folder = new();

    public void Dispose() => _folder.Dispose();

    /// <summary>The member has no peers to fetch its identity from, and must not bootstrap a cluster.</summary>
    [Fact]
    public async Task A_member_that_is_to_resume_on_an_emptied_volume_ends_at_once_and_says_why()
    {
        V1Pod pod = MemberPod.Build(Demo, "demo-1", PodStart.Resume, initialCluster: "", isServing: true);

        (int code, string log) = await RunAsync(pod.Spec.Containers![0].Args!);

        Assert.NotEqual(0, code);
        Assert.Contains("could not retrieve cluster information", log, StringComparison.Ordinal);
        Assert.DoesNotContain("ready to serve", log, StringComparison.Ordinal);
    }

    /// <summary>Port forwarding connects to localhost.</summary>
    [Fact]
    public async Task A_member_is_reached_at_localhost_of_its_pod()
    {
        V1Pod pod = MemberPod.Build(Demo, "demo-0", PodStart.FormCluster, initialCluster: "", isServing: false);
        const string Script =
            """
            ip link set lo up
            "$@" 2> "$KV_LOG" &
            trap "kill $!" EXIT
            for attempt in $(seq 300); do
              etcdctl --endpoints http://localhost:2379 put hello world 2> /dev/null && break
            done
            "$1" probe http://localhost:2381/health
            """;
        var start = new ProcessStartInfo(
            "unshare",
            [
                "--map-root-user", "--net", "bash", "-euc", Script, "pod", StoreNode.Program,
                .. InFolder(pod.Spec.Containers![0].Args!),
            ]);
        start.Environment["ETCDCTL_API"] = "3";
        start.Environment["KV_LOG"] = _folder["log"];

        string said = await Tool.RunAsync(start, TimeSpan.FromSeconds(60));

        Assert.StartsWith("OK\n", said, StringComparison.Ordinal);
        Assert.Contains("\"health\":\"true\"", said, StringComparison.Ordinal);
    }

    private IEnumerable<string> InFolder(IEnumerable<string> arguments) => arguments.Select(word => word
        .Replace("$(POD_IP)", "127.93.6.1", StringComparison.Ordinal)
        .Replace("/var/lib/kv", _folder["volume"], StringComparison.Ordinal)
        .Replace(MemberPod.HasDataFile, _folder["marker"], StringComparison.Ordinal));

    private async Task<(int Code, string Log)> RunAsync(IEnumerable<string> arguments)
    {
        using Process process = Process.Start(
            new ProcessStartInfo("unshare", ["--map-root-user", "--net", StoreNode.Program, .. InFolder(arguments)])
            {
                RedirectStandardError = true,
                RedirectStandardOutput = true,
            })!;
        try
        {
            Task<string> log = process.StandardError.ReadToEndAsync();
            Task<string> reported = process.StandardOutput.ReadToEndAsync();
            await process.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(60));
            return (process.ExitCode, await log + await reported);
        }
        finally
        {
            process.Kill();
        }
    }
}
