using System.Diagnostics;
using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

/// <summary>The README repeats a few things whose source is elsewhere. These tests keep both the same.</summary>
[Quick(ReadsSource = true)]
public sealed class ReadmeContentTests
{
    /// <summary>The KvCluster on the README's first screen.</summary>
    internal static string Manifest => Regex.Match(Read("README.md"), "(?s)```yaml\n(.*?)```").Groups[1].Value;

    [Fact]
    public void The_manifest_is_the_one_that_the_quick_start_applies()
    {
        string withoutComments = Regex.Replace(Read("docs/examples/cluster.yaml"), "(?m)^#.*\n", "");

        Assert.Contains("docs/examples/cluster.yaml", Read("quick-start.sh"), StringComparison.Ordinal);
        Assert.Equal(withoutComments, Manifest);
    }

    [Fact]
    public async Task The_chart_shows_the_published_figures()
    {
        string script = Path.Combine(ChartFiles.Root, "tests/Kv.Benchmarks/draw-chart.sh");

        string drawn = await Tool.RunAsync(new ProcessStartInfo("bash", [script]), TimeSpan.FromMinutes(1));

        Assert.Equal(drawn, Read("docs/images/performance.svg"));
    }

    private static string Read(string name) => File.ReadAllText(Path.Combine(ChartFiles.Root, name));
}
