using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Planning;

[Quick]
public sealed class RecoveryRequestTests
{
    [Theory]
    [InlineData("survivor=demo-2,confirm=u-1", "demo-2", "")]
    [InlineData(" confirm=u-1 , survivor = demo-2 ", "demo-2", "")]
    [InlineData("snapshot=daily-7,attempt=2,confirm=u-1", "", "daily-7")]
    public void A_request_names_a_survivor_or_a_snapshot(string text, string survivor, string snapshot)
    {
        RecoveryRequest request = RecoveryRequest.Read(text)!;

        Assert.Null(request.ProblemFor("u-1", "c1"));
        Assert.Equal((survivor, snapshot), (request.From.Survivor?.Member ?? "", request.From.Snapshot?.Name ?? ""));
    }

    [Theory]
    [InlineData("survivor=demo-2", "The recover annotation is not confirmed: add confirm=u-1.")]
    [InlineData(
        "survivor=demo-2,confirm=u-0", "The recover annotation confirms the wrong UID. This KvCluster's UID is u-1.")]
    [InlineData("confirm=u-1", "The recover annotation must set either survivor or snapshot. ")]
    [InlineData("survivor=a,snapshot=b,confirm=u-1", "The recover annotation must set either survivor or snapshot. ")]
    [InlineData("survivor=a,survivor=b,confirm=u-1", "The recover annotation has an invalid part, 'survivor=b'. ")]
    [InlineData("survivor=,confirm=u-1", "The recover annotation has an invalid part, 'survivor='. ")]
    [InlineData("archive=latest,confirm=c0", "The recover annotation confirms c0, but the cluster's ID is c1.")]
    [InlineData("snapshot=a,timeline=1", "The recover annotation mixes parts of different requests.")]
    [InlineData("yes", "The recover annotation has an invalid part, 'yes'. ")]
    [InlineData("=,=", "The recover annotation has an invalid part, '='. ")]
    public void An_invalid_request_reports_its_problem(string text, string problem) =>
        Assert.StartsWith(problem, RecoveryRequest.Read(text)!.ProblemFor("u-1", "c1"), StringComparison.Ordinal);

    [Theory]
    [InlineData(null)]
    [InlineData("  ")]
    public void An_empty_value_is_not_a_request(string? text) => Assert.Null(RecoveryRequest.Read(text));
}
