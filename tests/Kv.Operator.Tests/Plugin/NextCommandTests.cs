using Kv.Operator.Planning;
using Kv.Plugin.Clusters;
using Kv.Testing;

namespace Kv.Operator.Tests.Plugin;

[Quick]
public sealed class NextCommandTests
{
    [Fact]
    public void Every_problem_of_the_operator_has_advice_and_a_command_for_its_namespace()
    {
        string[] reasons =
        [
            .. Enum.GetNames<Obstacle>(),
            .. Enum.GetValues<PodProblem>().Where(each => each != PodProblem.None).Select(each => $"Pod{each}"),
            "MemberDown", "MemberReplacing", "AdoptionDelayed",
        ];

        Assert.All(reasons, reason =>
        {
            Assert.NotNull(Diagnosis.AdviceFor(reason));
            Assert.Matches("^kubectl .* -n shop( |$)", NextCommands.For(reason, "demo", "shop") ?? reason);
        });
    }
}
