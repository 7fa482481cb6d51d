extern alias plugin;

using System.Text.Json.Nodes;
using Kv.Operator.Clusters.Model;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Testing;
using plugin::Kv.Operator.Problems;

namespace Kv.Operator.Tests.Plugin;

[Quick]
public sealed class NextCommandTests
{
    [Fact]
    public void Every_problem_of_the_operator_has_advice_and_a_command_for_its_namespace()
    {
        string[] reasons =
        [
            .. Enum.GetNames<BlockReason>(),
            .. Enum.GetValues<PodProblem>().Where(each => each != PodProblem.None).Select(each => $"Pod{each}"),
            "MemberDown", "MemberReplacing", "AdoptionDelayed",
        ];

        Assert.All(reasons, reason =>
        {
            Assert.NotNull(ReasonAdvice.Find(reason));
            Assert.Null(DerivedKinds.Find(reason)); // Each write of the status would drop the problem.
            Assert.Matches("^kubectl .* -n shop( |$)", NextCommands.For(reason, "demo", "-n shop") ?? reason);
        });
    }

    [Theory]
    [InlineData("Run kubectl get pvc -n shop.", "Run kubectl get pvc -n shop --context=east.")]
    [InlineData("kubectl get pods -n kv-system -o wide", "kubectl get pods -n kv-system --context=east -o wide")]
    [InlineData("kubectl get pvc -n shop --context=west", "kubectl get pvc -n shop --context=west")]
    [InlineData("The value 'kubectl get pvc -n a' is invalid.", "The value 'kubectl get pvc -n a' is invalid.")]
    [InlineData("The prefix a -n b is full.", "The prefix a -n b is full.")]
    public void A_command_in_the_operators_text_gets_the_users_context(string text, string shown) => Assert.Equal(
        shown, new ClusterView(new JsonObject(), new Kubectl(["--context=east"], null, default)).WithScope(text));

    [Theory]
    [InlineData("--context=east", "--context=east")]
    [InlineData("--kubeconfig=/all my old sites/east", "'--kubeconfig=/all my old sites/east'")]
    public void A_command_reaches_the_site_whose_status_is_shown(string flag, string printed)
    {
        JsonNode json = JsonNode.Parse("""
            { "metadata": { "name": "demo", "namespace": "shop" },
              "status": { "conditions": [{ "type": "Degraded", "status": "True", "reason": "Replaced" }] } }
            """)!;
        var cluster = new ClusterView(json, new Kubectl([flag], "shop", CancellationToken.None));
        using var text = new StringWriter();

        new StatusScreen(new Screen(text, TextReader.Null, 60, hasColor: false), cluster, DateTimeOffset.UtcNow)
            .Write(pods: null, snapshots: null);

        Assert.Contains($"kubectl kv hibernate demo -n shop {printed}\n", text.ToString(), StringComparison.Ordinal);
    }
}
