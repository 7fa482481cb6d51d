using Kv.Primitives;
using Kv.Server.Configuration;

namespace Kv.Node.Tests.Configuration;

/// <summary>The release is reported beside the etcd version and never replaces it.</summary>
public sealed class ReleaseTests
{
    [Fact]
    public void The_release_is_the_version_of_the_build() =>
        Assert.Equal(typeof(ReleaseTests).Assembly.GetName().Version!.ToString(3), NodeVersions.Release);

    [Fact]
    public void The_version_output_starts_with_the_etcd_version_and_ends_with_the_release()
    {
        string output = Assert.IsType<ConfigurationOutcome.Print>(Read("--version")).Output;

        Assert.StartsWith("etcd Version: 3.7.1\n", output);
        Assert.EndsWith($"\nkv-node release: {NodeVersions.Release}\n", output);
    }

    [Fact]
    public void The_start_log_line_has_both_versions()
    {
        var fields = Assert.IsType<ConfigurationOutcome.Start>(Read()).Summary.ToDictionary();

        Assert.Equal("3.7.1", fields["etcd-version"]);
        Assert.Equal(NodeVersions.Release, fields["release"]);
    }

    private static ConfigurationOutcome Read(params string[] arguments) => ConfigurationReader.Read(
        arguments, new(new Dictionary<string, string>(), _ => throw new FileNotFoundException(), _ => false));
}
