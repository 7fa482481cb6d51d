using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Usage;

/// <summary>Two real API servers keep their objects in one cluster, and one of them has a quota.</summary>
[OutsideGate("QuotaTests and PrefixQuotaTests check the same rules.")]
public sealed class SharedStoreTests : IDisposable
{
    private const string Maps = "/api/v1/namespaces/default/configmaps";

    private readonly TempDirectory _folder = new();
    private readonly List<Process> _servers = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task One_tenant_floods_until_it_is_refused_and_recovers_by_deleting_while_the_other_sees_no_error()
    {
        await File.WriteAllTextAsync(_folder["quotas"], "- { prefix: /a/, size: 5Mi }", Token);
        await using TestCluster cluster = await TestCluster.StartAsync(
            [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours], $"--prefix-quotas-file={_folder["quotas"]}");
        using HttpClient flooding = await StartAsync(cluster, "a");
        using HttpClient other = await StartAsync(cluster, "b");

        int count = 0;
        for (; count < 100 && (await CreateAsync(flooding, $"m{count}")).IsSuccessStatusCode; count++)
            (await CreateAsync(other, $"m{count}")).EnsureSuccessStatusCode();
        Assert.InRange(count, 40, 54);
        Assert.Contains(
            "database space exceeded",
            await (await CreateAsync(flooding, "more")).Content.ReadAsStringAsync(Token),
            StringComparison.Ordinal);
        (await CreateAsync(other, "more")).EnsureSuccessStatusCode();

        // Because of the finalizer, a deletion is an update. Removing the finalizer ends it.
        using var release =
            new StringContent("""{"metadata":{"finalizers":null}}""", null, "application/merge-patch+json");
        for (int number = 0; number < 10; number++)
        {
            var map = new Uri($"{Maps}/m{number}", UriKind.Relative);
            (await flooding.DeleteAsync(map, Token)).EnsureSuccessStatusCode();
            (await flooding.PatchAsync(map, release, Token)).EnsureSuccessStatusCode();
        }

        (await CreateAsync(flooding, "again")).EnsureSuccessStatusCode();
        double? maps =
            await Metrics.ReadAsync(cluster.Nodes["m1"].Url, "kv_node_prefix_keys{prefix=\"/b/configmaps/\"}");
        Assert.InRange(maps ?? 0, count + 1, count + 5);
    }

    public void Dispose()
    {
        foreach (Process server in _servers)
        {
            server.Kill();
            server.WaitForExit();
            server.Dispose();
        }

        _folder.Dispose();
    }

    private static string Tool([CallerFilePath] string path = "") =>
        Path.GetFullPath($"{path}/../../../tools/get-kubernetes.sh");

    private static Task<HttpResponseMessage> CreateAsync(HttpClient api, string name) => api.PostAsJsonAsync(
        Maps,
        new
        {
            metadata = new { name, finalizers = (string[])["example.com/keep"] },
            data = new { k = new string('v', 100_000) },
        },
        Token);

    private async Task<HttpClient> StartAsync(TestCluster cluster, string tenant)
    {
        string programs = (await ProgramRun.StartAsync("bash", [Tool()])).MustSucceed().Output.Trim();
        var address = IPEndPoint.Parse(Loopback.NextAddress());
        (string key, string tokens) = (_folder[$"{tenant}.key"], _folder[$"{tenant}.tokens"]);
        using (var signing = RSA.Create())
            await File.WriteAllTextAsync(key, signing.ExportRSAPrivateKeyPem(), Token);
        await File.WriteAllTextAsync(tokens, "admin,admin,0,system:masters", Token);
        string[] flags =
        [
            $"--etcd-servers={string.Join(',', cluster.Nodes.Values.Select(each => $"http://{each.Endpoint}"))}",
            $"--etcd-prefix=/{tenant}", $"--bind-address={address.Address}", $"--advertise-address={address.Address}",
            $"--secure-port={address.Port}", $"--cert-dir={_folder[tenant]}", $"--token-auth-file={tokens}",
            "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.200.0.0/24",
            "--service-account-issuer=own", $"--service-account-key-file={key}",
            $"--service-account-signing-key-file={key}",
        ];
        _servers.Add(Process.Start(new ProcessStartInfo(Path.Combine(programs, "kube-apiserver"), flags)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!);
        var output = new ProcessOutput(_servers[^1]);
        Assert.True(await output.WaitForOutputAsync("Serving securely", ProgramRun.TimeMax), output.Text);
        string certificate = await File.ReadAllTextAsync(Path.Combine(_folder[tenant], "apiserver.crt"), Token);
        var api = new HttpClient(new HttpClientHandler
        {
            ServerCertificateCustomValidationCallback = (_, shown, _, _) =>
                certificate.StartsWith(shown!.ExportCertificatePem(), StringComparison.Ordinal),
        })
        {
            BaseAddress = new Uri($"https://{address}"),
            DefaultRequestHeaders = { Authorization = new("Bearer", "admin") },
        };
        await cluster.UntilAsync("the API server has its namespace", async () =>
            (await api.GetAsync(new Uri("/api/v1/namespaces/default", UriKind.Relative), Token)).IsSuccessStatusCode);
        return api;
    }
}
