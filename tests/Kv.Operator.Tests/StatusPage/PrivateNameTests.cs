using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.StatusPage;
using Kvoperator;
using static System.StringComparison;

namespace Kv.Operator.Tests.StatusPage;

public sealed class PrivateNameTests
{
    [Fact]
    public void The_key_in_the_flags_of_a_restore_is_hidden() => Assert.DoesNotContain(
        "payroll", PrivateNames.Hide(new ArchiveTarget { DeletedKey = "payroll" }.Flags().Single()), Ordinal);

    [Theory]
    [InlineData("These still do: 10.0.0.7 (pod a/payroll), 10.0.0.8. To cut them off", "do: (hidden). To cut them")]
    [InlineData("Restoring archive?before-deletion-of=/payroll/1", "before-deletion-of=(hidden)")]
    [InlineData("the archive has no deletion of the key '/a's/payroll'", "of the key (hidden)")]
    public void The_page_names_no_client_and_no_private_key(string message, string shown)
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Status.Message = message;
        PrefixRow[] rows = [new() { Prefix = "/a/payroll/", MaskedPrefix = "/a/(hidden)" }, new() { Prefix = "/b/" }];

        string html = $"{PageView.Of(new PageData { Clusters = [cluster], Prefixes = _ => rows }).Write()}";

        Assert.DoesNotContain("payroll", html, Ordinal);
        Assert.All([shown, "/a/(hidden)", "/b/"], text => Assert.Contains(text, html, Ordinal));
    }
}
