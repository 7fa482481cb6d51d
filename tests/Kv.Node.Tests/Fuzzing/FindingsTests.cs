namespace Kv.Node.Tests.Fuzzing;

/// <summary>Inputs that the fuzzer found. Each must be rejected cleanly.</summary>
public sealed class FindingsTests
{
    [Theory]
    [InlineData("a malformed operation hides behind another", "requests", "031207" + "0A0100" + "0A020A00")]
    [InlineData("a range hides behind a put", "requests", "03120A" + "0A030A0161" + "12030A0161")]
    [InlineData("a member publishes no attributes", "entries", "05AA51020802")]
    [InlineData("a nested length overflows", "entries", "0652FFFFFFFF07")]
    [InlineData("the length of a string overflows", "entries", "0CB251FFFFFFFF070801120531")]
    [InlineData("a bucket has lost its flag", "page-file", "F8FFFEFFC8FFFFFFEF5C7564383030FFFF4038300000000000000000")]
    [InlineData("a key has a bucket's flag", "page-file", "583CCB00FDFF0189FF802AFD312D31")]
    [InlineData("bucket names are out of order", "page-file", "7F076E756C7B7D07")]
    [InlineData("revisions are out of order", "page-file", "00FF033165393939")]
    [InlineData("a revision lies in the future", "page-file", "FF0A75643830306E5C7564383030756C6C8007")]
    [InlineData("a sub revision overflows", "page-file", "F8FBA30300FB0300")]
    public void A_finding_is_rejected(string finding, string target, string input) =>
        Assert.False(FuzzTarget.All[target].Accepts(Convert.FromHexString(input)), finding);
}
