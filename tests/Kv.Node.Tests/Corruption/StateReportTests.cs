using Kv.Replication;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Corruption;

public sealed class StateReportTests
{
    /// <summary>Each report is a list of index=hash, or of index=hash=rights. The first is that of the member that
    /// compares.</summary>
    [Theory]
    [InlineData("64=1 70=2", "64=9 71=3", "64=9 70=4", true)]
    [InlineData("64=1 70=2", "64=1 70=3", "64=1 70=3", true)]
    [InlineData("64=1 70=2", "64=1 71=3", "64=1 71=3", false)]
    [InlineData("7=1", "8=2", "8=2", false)]
    [InlineData("7=1", "7=2", "etcd", false)]
    [InlineData("7=1", "7=2", "7=2 copy", false)]
    [InlineData("7=1=5", "7=1=6", "7=1=6", true)]
    [InlineData("7=1=5", "7=1", "7=1", false)]
    [InlineData("7=1=5", "7=2=5", "7=2", true)]
    public void Only_a_majority_at_the_same_index_outvotes(string own, string second, string third, bool isOutvoted)
    {
        StateReport?[] reports = [Parse(own), Parse(second), Parse(third)];

        HashVote vote =
            reports[0]!.Compare([MemberPlan.Member(1), MemberPlan.Member(2), MemberPlan.Member(3)], reports);

        Assert.Equal(isOutvoted, RepairProtocol.OnVote(1, vote).Any());
    }

    [Theory]
    [InlineData("")]
    [InlineData("0100ff")]
    [InlineData("0300000000000000000700000001")]
    public void Another_format_is_no_answer(string hex) => Assert.Null(StateReport.Decode(Convert.FromHexString(hex)));

    private static StateReport? Parse(string text)
    {
        IEnumerable<StateHash> hashes = text.Split(' ').Select(word => word.Split('=')).Where(parts => parts.Length > 1)
            .Select(parts => Array.ConvertAll(parts, part => uint.Parse(part, null)))
            .Select(numbers => new StateHash(numbers[0], numbers[1], numbers.Length > 2 ? numbers[2] : null));
        var report = new StateReport([.. hashes], text.EndsWith("copy", StringComparison.Ordinal));
        return text == "etcd" ? null : StateReport.Decode(report.Encode());
    }
}
