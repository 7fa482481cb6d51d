using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Archives the store of the real Kubernetes itself, deletes a namespace, and follows
/// docs/backup/undo.md.</summary>
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("ArchiveCommandTests undoes changes to a prefix.")]
public sealed class NamespaceUndoTests : IDisposable
{
    private const string Store = "http://127.0.0.1:6479";

    private const string Fill = """
        kubectl create namespace shop
        kubectl create -n shop configmap prices --from-literal=apple=3
        kubectl create -n shop secret generic till --from-literal=code=1234
        kubectl create -n shop deployment web --image=localhost/none --replicas=0
        kubectl create -n shop service clusterip web --tcp=80
        """;

    private const string Read = """
        kubectl get -n shop namespace/shop configmap/prices secret/till deployment/web service/web -o json |
            jq -c '.items[] | [.metadata.uid, .data, .spec]'
        """;

    private readonly TempDirectory _folder = new();
    private readonly HttpClient _http = new();

    [RealFact]
    public async Task A_deleted_namespace_comes_back_with_its_contents()
    {
        var status = new Uri($"http://127.0.0.1:{TestPorts.Next(IPAddress.Loopback)}/status");
        using var archiver = Process.Start(
            StoreNode.Program,
            [
                "archive", "run", $"--endpoints={Store}", $"--to={Archive}", "--interval=1s",
                $"--listen={status.Authority}",
            ]);
        try
        {
            await RunAsync("", Fill);
            string before = await RunAsync("", Read);
            string time = await UntilArchivedAsync(status, DateTime.UtcNow);
            await RunAsync("", "kubectl delete namespace shop --timeout=3m");

            string output = await RunAsync(time, DocCommand.On("docs/backup/undo.md"));

            Assert.Contains("create \"/registry/secrets/shop/till\"", output, StringComparison.Ordinal);
            Assert.Equal(before, await RunAsync("", Read));
            await RunAsync(
                "",
                "kubectl wait -n shop --for=create serviceaccount/default --timeout=1m",
                "for i in $(seq 60); do kubectl get -n shop rs -o name | grep web && exit; sleep 1; done; false");
        }
        finally
        {
            archiver.Kill();
            await RunAsync("", "kubectl delete namespace shop --ignore-not-found --wait=false");
        }
    }

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    private string Archive => $"file://{_folder["archive"]}";

    /// <returns>The end of the archive, which is after the given time.</returns>
    private async Task<string> UntilArchivedAsync(Uri status, DateTime time)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (true)
        {
            await timer.WaitForNextTickAsync(deadline.Token);
            try
            {
                if (JsonNode.Parse(await _http.GetStringAsync(status))!["until"] is { } end && (DateTime)end > time)
                    return (string)end!;
            }
            catch (HttpRequestException)
            {
                // It does not listen yet.
            }
        }
    }

    private Task<string> RunAsync(string time, params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        """kv-node() { "$KV_PROGRAM" "$@"; }""",
        new Dictionary<string, string>
        {
            ["HOME"] = _folder.Path,
            ["KUBECONFIG"] = RealCluster.Kubeconfig,
            ["KV_PROGRAM"] = StoreNode.Program,
            ["ENDPOINT"] = Store,
            ["ARCHIVE"] = Archive,
            ["TIME"] = time,
        },
        TimeSpan.FromMinutes(5));
}
