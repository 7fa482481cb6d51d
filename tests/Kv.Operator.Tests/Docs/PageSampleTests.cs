using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

[Quick]
public sealed class PageSampleTests
{
    [Theory]
    [InlineData("at revision 1042 (8 so far). ...", "at revision 7 (12 so far). More.", true)]
    [InlineData("the cluster 5f1c0b7e9a3d2c48 stops", "the cluster a1b2 stops", true)]
    [InlineData("a   b\n...\nd", "first\na b\nc\nd", true)]
    [InlineData("a\nb", "b\na", false)]
    [InlineData("demo is ready.", "demo is ready. But no.", false)]
    [InlineData("Running, 3 of 3 ready", "Running, 2 of 3 ready", false)]
    [InlineData("The wal of demo-1", "The wal of demo-2", false)]
    public void A_sample_is_an_excerpt_with_wildcards(string sample, string output, bool isMatch) =>
        Assert.Equal(isMatch, new PageSample(0, sample).FindMissingLine(output) is null);
}
