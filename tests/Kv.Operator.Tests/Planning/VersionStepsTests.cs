using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Planning;

[Quick]
public sealed class VersionStepsTests
{
    [Theory]
    [InlineData("3.7.1", "3.7.2")]
    [InlineData("3.7.2", "3.7.1")]
    [InlineData("3.7.1", "10.6.0")]
    [InlineData("3.6.4", "10.6.7")]
    [InlineData("3.6.4", "3.7.0")]
    [InlineData("3.7.1", "3.6.4")]
    [InlineData("3.7.1", "v3.7.2-rc.1")]
    [InlineData("3.7.1", "3.7.2@sha256:0011")]
    public void Patch_changes_and_the_next_minor_version_are_allowed(string from, string to) =>
        Assert.Null(VersionSteps.Refusal(Version.Parse(from), $"registry:5000/kv-node:{to}", data: null));

    [Theory]
    [InlineData("3.5.9", "3.7.1", "one minor version at a time")]
    [InlineData("2.7.1", "3.7.1", "one minor version at a time")]
    [InlineData("3.7.1", "3.8.0", "supported: 3.6, 3.7")]
    [InlineData("3.5.9", "10.6.0", "one minor version at a time")]
    [InlineData("3.7.1", "10.99.0", "Upgrade the operator first")]
    [InlineData("3.7.1", "latest", "is not a version")]
    [InlineData("3.7.1", "3.7", "is not a version")]
    [InlineData("3.7.1", "3.7.1x", "is not a version")]
    public void Unsupported_version_changes_are_rejected(string from, string to, string why) => Assert.Contains(
        why, VersionSteps.Refusal(Version.Parse(from), $"kv-node:{to}", data: null), StringComparison.Ordinal);

    [Theory]
    [InlineData("3.6.0", true)]
    [InlineData("3.5.0", true)]
    [InlineData("3.7.0", false)]
    [InlineData(null, true)]
    public void A_downgrade_is_allowed_only_if_the_data_version_is_not_newer(string? data, bool isAllowed)
    {
        string? refusal = VersionSteps.Refusal(
            Version.Parse("3.7.1"), "kv-node:3.6.4", data is null ? null : Version.Parse(data));

        Assert.Equal(isAllowed, refusal is null);
    }

    [Theory]
    [InlineData("kv-node")]
    [InlineData("registry:5000/kv-node")]
    [InlineData("kv-node@sha256:0011")]
    public void An_image_without_a_tag_names_no_version(string image) => Assert.Null(VersionSteps.OfImage(image));
}
