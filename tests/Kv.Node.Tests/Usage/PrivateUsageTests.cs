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
    [InlineData(false, false, false, true)]
    [InlineData(true, false, false, false)]
    [InlineData(false, true, false, false)]
    [InlineData(true, true, true, true)]
    public void A_member_that_checks_its_clients_names_none(bool hasAuth, bool hasCa, bool isAllowed, bool isShown)
    {
        MemberUsage usage = Open(hasAuth, hasCa, $"--usage-public-names={isAllowed}");
        _harness.Put("/payroll/1", "v");
        usage.Callers.Of("user", "alice").CountRequest();
        usage.Callers.Of("user", "bob").CountRequest();
        usage.Callers.Of("address", "10.0.0.7").CountRequest();

        string page = Scrape();

        Assert.All(["payroll", "alice", "10.0.0.7"], name => Assert.Equal(isShown, Has(name)));
        Assert.NotEqual(isShown, Has("kv_node_caller_requests_total{caller=\"(hidden)\",kind=\"user\"} 2"));
        Assert.Equal(isShown ? "" : "(hidden)", usage.MaskOf("/payroll/"u8, usage.Rule));

        bool Has(string text) => page.Contains(text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/users/", "(other)")]
    [InlineData("/payroll/pods/", "(other)")]
    [InlineData("/registry/pods/", "/registry/pods/")]
    [InlineData("/registry/example.io/widgets/", "/registry/example.io/widgets/")]
    [InlineData("/registry/10.0.0.7/", "/registry/")]
    [InlineData("/tenant/", "/tenant/")]
    [InlineData("/tenant/pods/", "/tenant/pods/")]
    [InlineData("/tenant/registry/pods/", "/tenant/registry/pods/")]
    public void Keys_count_for_their_resource_type_or_quota(string start, string shown)
    {
        Open(hasAuth: true, hasCa: false, "--usage-prefix-depth=6").Quotas
            .Replace(QuotaText.Parse("[{ prefix: /tenant/, size: 1Gi }]"));
        _harness.Put("/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.io", "v");
        _harness.Put($"{start}alice/1", "v");
        Scrape();
        _harness.Put($"{start}bob/1", "v");

        string page = Scrape();

        Assert.Contains($"kv_node_prefix_keys{{prefix=\"{shown}\"}} 2", page, StringComparison.Ordinal);
        Assert.Contains($"kv_node_prefix_writes_total{{prefix=\"{shown}\"}} 1", page, StringComparison.Ordinal);
        Assert.DoesNotContain("alice", page, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_the_name_of_an_API_group_adds_a_level()
    {
        Open(hasAuth: false, hasCa: false, "--usage-prefix-depth=2");
        _harness.Put("/users/alice@example.com/tok-123/1", "v");

        Assert.DoesNotContain("tok-123", Scrape(), StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _metrics.Dispose();
        _harness.Dispose();
        _folder.Dispose();
    }

    private MemberUsage Open(bool hasAuth, bool hasCa, string flag)
    {
        NodeConfiguration read = ConfigurationReaderTests.Read($"--data-dir={_folder["data"]}", flag);
        var tls = read.Tls with { Client = read.Tls.Client with { TrustedAuthorities = hasCa ? "ca.crt" : "" } };
        var usage = new MemberUsage(
            _harness.Store, read with { Tls = tls }, () => hasAuth, TimeProvider.System, NullLogger.Instance);
        usage.ReportTo(_metrics.Usage);
        return usage;
    }

    private string Scrape() => Encoding.UTF8.GetString(PrometheusText.Write(_metrics.Registry).Span);
}
