namespace Kv.Operator.Tests.RealNodes;

public sealed class ExpectedFailuresTests
{
    [Theory]
    [InlineData(true, true, false)]
    [InlineData(true, false, true)]
    [InlineData(false, true, true)]
    [InlineData(false, false, false)]
    public void A_test_fails_if_it_contradicts_the_expected_failures(bool isListed, bool hasDefect, bool fails) =>
        Assert.Equal(fails, Record.Exception(() => ExpectedFailures.Judge(isListed, hasDefect, "Lost.")) is not null);
}
