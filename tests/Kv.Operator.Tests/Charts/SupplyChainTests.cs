using System.Diagnostics;
using System.Xml.Linq;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

/// <summary>The images are built from pinned and current parts.</summary>
public sealed class SupplyChainTests
{
    internal static string NodeRuntime => XDocument.Load(Path.Combine(ChartFiles.Root, "Directory.Build.targets"))
        .Descendants("NodeRuntimeVersion").Single().Value;

    /// <summary>The node contains its runtime, so a new base image does not give it .NET's fixes.</summary>
    [Fact]
    [OutsideGate("It fails on the day of a .NET patch, whatever the change.")]
    public async Task The_node_uses_the_newest_patch_of_dotnet_that_the_feed_serves()
    {
        var newest = Version.Parse(await Tool.RunAsync(
            new ProcessStartInfo("bash", [Path.Combine(ChartFiles.Root, "release", "newest-dotnet.sh")]),
            TimeSpan.FromMinutes(3)));

        Assert.True(
            Version.Parse(NodeRuntime) >= newest,
            $"The node uses .NET {NodeRuntime}, but {newest} is available. Run release/update-dotnet.sh.");
    }

    [Theory]
    [InlineData("Dockerfile.node")]
    [InlineData("Dockerfile.operator")]
    public void Base_images_have_digests_and_packages_are_audited(string name)
    {
        string text = File.ReadAllText(Path.Combine(ChartFiles.Root, name));

        Assert.Matches(@"\nARG SDK_IMAGE=\S+@sha256:[0-9a-f]{64}\n", text);
        Assert.Matches(@"\nARG RUNTIME_IMAGE=\S+@sha256:[0-9a-f]{64}\n", text);
        Assert.Contains("\nARG NUGET_AUDIT=true\n", text, StringComparison.Ordinal);
        Assert.DoesNotContain("NuGetAudit=false", text, StringComparison.Ordinal);
    }
}
