using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Archives the store of the real Kubernetes itself, deletes a namespace, and follows
/// docs/backup/namespace.md. Secrets are encrypted at rest.</summary>
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("NamespaceUndoCommandTests brings back the keys of a namespace.")]
public sealed class NamespaceUndoTests : IDisposable
{
    /// <summary>Prints what must come back of the objects that fill-shop.sh creates.</summary>
    internal const string Read = """
        kinds=configmaps,secrets,deployments,replicasets,statefulsets,controllerrevisions,pvc,services,tills,cj
        { kubectl get -n shop $kinds -o json; kubectl get -n shop namespace/shop job/done -o json; } |
            jq -c '.items[] | [(.metadata | .name, .uid, .ownerReferences), .data, .spec]'
        """;

    private const string Store = "http://127.0.0.1:6479";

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
            await UntilArchivedAsync(status, DateTime.UtcNow);
            await RunAsync(
                ". tests/Kv.Operator.Tests/RealNodes/fill-shop.sh",
                "k wait --for=condition=Complete job/done --timeout=3m; k rollout status statefulset/db --timeout=3m",
                "kubectl patch pv $(k get pvc -o 'jsonpath={..volumeName}') --patch " +
                """'{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'""",
                "k exec db-0 -- etcdctl put stock 7");
            string before = await RunAsync(Read);
            await RunAsync(
                "kubectl delete namespace shop --wait=false",
                "kubectl delete -n default configmap shop",
                "kubectl wait --for=delete namespace/shop --timeout=3m",
                "kubectl delete crd tills.shop.example");

            string output = await RunAsync(DocCommand.On("docs/backup/namespace.md"));

            TestContext.Current.TestOutputHelper!.WriteLine(output);
            Assert.Contains("withheld jobs/endless: it had not finished", output, StringComparison.Ordinal);
            Assert.Contains("withheld pods/bare: it has no owner", output, StringComparison.Ordinal);
            Assert.DoesNotContain("its volume", output, StringComparison.Ordinal);
            await RunAsync(
                "kubectl wait -n shop --for=create pod/db-0 pod/db-1 --timeout=1m",
                "kubectl wait -n shop --for=condition=Ready pod/db-0 pod/db-1 --timeout=3m",
                "kubectl exec -n shop db-0 -- etcdctl get stock --print-value-only | grep -x 7",
                "helm status -n shop menu",
                "[ -z \"$(kubectl get -n shop pods -l job-name -o name)\" ]",
                "[ -z \"$(kubectl get -n default configmap shop --ignore-not-found)\" ]");
            Assert.Equal(before, await RunAsync(Read));
        }
        finally
        {
            archiver.Kill();
            await RunAsync("kubectl delete namespace/shop crd/tills.shop.example --ignore-not-found --wait=false");
        }
    }

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    private string Archive => $"file://{_folder["archive"]}";

    private async Task UntilArchivedAsync(Uri status, DateTime time)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (true)
        {
            await timer.WaitForNextTickAsync(deadline.Token);
            try
            {
                if (JsonNode.Parse(await _http.GetStringAsync(status))!["until"] is { } end && (DateTime)end > time)
                    return;
            }
            catch (HttpRequestException)
            {
                // It does not listen yet.
            }
        }
    }

    private Task<string> RunAsync(params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        """kv-node() { "$KV_PROGRAM" "$@"; }""",
        new Dictionary<string, string>
        {
            ["HOME"] = _folder.Path,
            ["KUBECONFIG"] = RealCluster.Kubeconfig,
            ["KV_PROGRAM"] = StoreNode.Program,
            ["ENDPOINT"] = Store,
            ["ARCHIVE"] = Archive,
        },
        TimeSpan.FromMinutes(5));
}
