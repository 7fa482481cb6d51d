using Kv.Backup;
using Kv.Primitives;

namespace Kv.Node.Tests.Snapshots;

public sealed class S3CredentialsTests
{
    [Theory]
    [InlineData("eu-west-1", "amazonaws.com")]
    [InlineData("us-gov-west-1", "amazonaws.com")]
    [InlineData("cn-north-1", "amazonaws.com.cn")]
    [InlineData("eusc-de-east-1", "amazonaws.eu")]
    [InlineData("us-iso-east-1", "c2s.ic.gov")]
    [InlineData("cn-south-9", "amazonaws.com.cn")] // The SDK knows none of the last three regions by name.
    [InlineData("eusc-de-west-9", "amazonaws.eu")]
    [InlineData("auto", "amazonaws.com")]
    public void STS_is_in_the_domain_of_the_regions_partition(string region, string domain) =>
        Assert.Equal($"https://sts.{region}.{domain}", S3Credentials.RegionalStsUrl(region));

    [Fact]
    public void A_region_that_cannot_be_part_of_a_host_name_is_refused() =>
        Assert.Throws<CommandFailedException>(() => S3Credentials.RegionalStsUrl("eu west"));
}
