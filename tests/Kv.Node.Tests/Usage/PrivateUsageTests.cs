using System.Text;
using Kv.Node.Tests.Configuration;
using Kv.Node.Tests.Store;
using Kv.Server.Configuration;
using Kv.Server.Metrics;
using Kv.Server.Usage;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Node.Tests.Usage;

/// <summary>Tests which names a member shows without a login.</summary>
public sealed class PrivateUsageTests : IDisposable
{
    private readonly StoreHarness _harness = new();
    private readonly TempDirectory _folder = new();
    private readonly NodeMetrics _metrics = new(() => []);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_metrics_have_names_only_on_request(bool isShown)
    {
        MemberUsage usage = isShown ? Open("--usage-public-names") : Open();
        usage.Quotas.Replace(QuotaText.Parse("[{ prefix: /tenant/, size: 1Gi }]"));
        foreach (string key in (string[])["/payroll/1", "/tenant/1", "/registry/secrets/1"])
            _harness.Put(key, "v");
        usage.Callers.Of("user", "alice").CountRequest();
        usage.Callers.Of("address", "10.0.0.7").CountRequest();

        string page = Scrape();

        Assert.All(
            ["/payroll/", "/tenant/", "/registry/", "alice", "10.0.0.7"],
            name => Assert.Equal(isShown, page.Contains(name, StringComparison.Ordinal)));
    }

    [Fact]
    public void Without_names_the_metrics_keep_the_totals_and_tell_quotas_apart()
    {
        MemberUsage usage = Open();
        usage.Quotas.Replace(QuotaText.Parse("[{ prefix: /b/, size: 2k }, { prefix: /a/, size: 1k }]"));
        _harness.Put("/a/1", "v");
        Scrape();
        _harness.Put("/c/d/1", "v");
        usage.Callers.Of("user", "alice").CountRequest();
        usage.Callers.Of("user", "bob").CountRequest();

        string[] lines = Scrape().Split('\n');

        Assert.Contains("kv_node_prefix_keys{prefix=\"(hidden)\"} 2", lines);
        Assert.Contains("kv_node_prefix_writes_total{prefix=\"(hidden)\"} 1", lines);
        Assert.Contains("kv_node_caller_requests_total{caller=\"(hidden)\",kind=\"user\"} 2", lines);
        Assert.Contains("kv_node_quota_bytes_max{mode=\"Enforce\",prefix=\"(hidden 2)\"} 2000", lines);
    }

    [Fact]
    public void Only_the_name_of_an_API_group_adds_a_level()
    {
        Open("--usage-public-names", "--usage-prefix-depth=2");
        _harness.Put("/users/alice@example.com/tok-123/1", "v");

        Assert.DoesNotContain("tok-123", Scrape(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_scrape_sees_a_compaction_although_the_revision_is_the_same()
    {
        Open();
        _harness.Put("/a/1", "v");
        _harness.Put("/a/1", "v");
        Assert.Contains("kv_node_prefix_history_bytes{prefix=\"(hidden)\"} 5\n", Scrape(), StringComparison.Ordinal);

        _harness.Apply(new Etcdserverpb.CompactionRequest { Revision = _harness.Store.CurrentRevision });
        _harness.Settle();

        Assert.Contains("kv_node_prefix_history_bytes{prefix=\"(hidden)\"} 0\n", Scrape(), StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _metrics.Dispose();
        _harness.Dispose();
        _folder.Dispose();
    }

    private MemberUsage Open(params string[] flags)
    {
        NodeConfiguration read = ConfigurationReaderTests.Read([$"--data-dir={_folder["data"]}", .. flags]);
        var usage = new MemberUsage(_harness.Store, read, TimeProvider.System, NullLogger.Instance);
        usage.ReportTo(_metrics.Usage);
        return usage;
    }

    private string Scrape() => Encoding.UTF8.GetString(PrometheusText.Write(_metrics.Registry).Span);
}
