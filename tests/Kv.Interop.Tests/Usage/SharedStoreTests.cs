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
    private readonly ApiServers _servers = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task One_tenant_floods_until_it_is_refused_and_recovers_by_deleting_while_the_other_sees_no_error()
    {
        await File.WriteAllTextAsync(_folder["quotas"], "- { prefix: /a/, size: 5Mi }", Token);
        await using TestCluster cluster = await TestCluster.StartAsync(
            [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours],
            $"--prefix-quotas-file={_folder["quotas"]}",
            "--usage-public-names");
        using HttpClient flooding = await _servers.StartAsync(cluster, "a");
        using HttpClient other = await _servers.StartAsync(cluster, "b");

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
        _servers.Dispose();
        _folder.Dispose();
    }

    private static Task<HttpResponseMessage> CreateAsync(HttpClient api, string name) => api.PostAsJsonAsync(
        Maps,
        new
        {
            metadata = new { name, finalizers = (string[])["example.com/keep"] },
            data = new { k = new string('v', 100_000) },
        },
        Token);
}
