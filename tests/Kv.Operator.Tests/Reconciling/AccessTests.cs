using k8s.Models;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class AccessTests
{
    [Fact]
    public async Task A_cluster_that_refuses_the_operator_stays_available_and_keeps_its_members()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        string[] claims = [.. harness.Api.All<V1PersistentVolumeClaim>().Select(claim => claim.Uid())];
        harness.Reasons.Clear();

        harness.Members.NeedsLogin = true;
        harness.Api.MarkDeleted<V1Pod>("demo-1");
        for (int step = 0; step < 400; step++)
            await harness.StepAsync();

        Assert.Contains(("Degraded", "True", "AccessDenied"), harness.Reasons);
        Assert.DoesNotContain(harness.Reasons, each => each is ("Available", "False", _));
        Assert.Equal(3, harness.Cluster!.Status.ReadyReplicas);
        harness.Members.NeedsLogin = false;
        await harness.SettleAsync();
        Assert.Equal(claims, harness.Api.All<V1PersistentVolumeClaim>().Select(claim => claim.Uid()));
    }
}
