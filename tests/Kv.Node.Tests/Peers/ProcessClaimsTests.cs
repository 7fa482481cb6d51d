using Kv.Primitives;

namespace Kv.Node.Tests.Peers;

/// <summary>Tests the decision on a process whose member does not answer at its peer URL.</summary>
public sealed class ProcessClaimsTests
{
    /// <param name="confirmed">The processes that answered earlier, in order. "-" is anonymous.</param>
    /// <param name="witnesses">What each witness confirms. "?" has confirmed nothing, "etcd" is anonymous, and "old"
    /// does not list the member.</param>
    [Theory]
    [InlineData("a", "", "", true, false)]
    [InlineData("a", "", "? etcd", true, false)]
    [InlineData("a", "", "b", true, false)]
    [InlineData("a", "", "b a", true, true)]
    [InlineData("a", "b", "a", true, true)]
    [InlineData("a", "a b", "a", true, false)]
    [InlineData("a", "-", "?", true, false)]
    [InlineData("-", "", "", true, false)]
    [InlineData("-", "", "?", true, false)]
    [InlineData("-", "", "-", true, true)]
    [InlineData("-", "", "? etcd", true, true)]
    [InlineData("-", "", "a etcd", true, false)]
    [InlineData("-", "", "a -", true, false)]
    [InlineData("-", "a", "- etcd", true, false)]
    [InlineData("a", "", "", false, true)]
    [InlineData("a", "", "old", false, true)]
    [InlineData("a", "", "old ?", false, false)]
    [InlineData("a", "b", "old", false, false)]
    public void A_process_needs_a_witness(
        string process, string confirmed, string witnesses, bool isListed, bool isAdmitted)
    {
        var claims = new ProcessClaims();
        foreach (string each in Words(confirmed))
            Assert.True(claims.TryConfirm(Id(each)));

        Assert.Equal(isAdmitted, claims.TryInfer(Id(process), [.. Words(witnesses).Select(Witness)], isListed));
        Assert.Equal(isAdmitted, claims.Current == Id(process));
    }

    [Fact]
    public void An_assumption_is_not_passed_on()
    {
        var claims = new ProcessClaims();
        Assert.True(claims.TryInfer("a", [], isListed: false));
        Assert.Null(claims.Confirmed);
    }

    private static string[] Words(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static string Id(string word) => word == "-" ? ProcessClaims.Anonymous : word;

    private static ProcessWitness Witness(string word) =>
        new(word is "?" or "etcd" or "old" ? null : Id(word), ListsMember: word != "old", IsAnonymous: word == "etcd");
}
