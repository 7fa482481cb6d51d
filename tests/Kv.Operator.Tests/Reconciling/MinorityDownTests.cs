using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A switchover needs only a quorum of the source's members.</summary>
[Quick]
public sealed class MinorityDownTests
{
    private const string EarlierImage = "kv-node:10.3.0";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_source_hands_over_stops_and_becomes_a_standby_while_a_member_is_down(bool isNodeDown)
    {
        using SitePair pair = await SitePair.StartAsync(replicas: 3);
        Harness source = pair.Source;
        if (isNodeDown)
            source.Kubelet.LoseNodeOf("demo-2");
        else
            source.Kubelet.Problems["demo-2"] = PodProblem.Unschedulable;
        await pair.StepAsync(3);

        await pair.SwitchAsync();
        Assert.Equal(source.Members.Revision, pair.Standby.Site!.PromotedAt);
        await pair.UntilAsync(() => source.Cluster!.Status.Phase == "Hibernated");
        await pair.TurnAroundAsync();
        Assert.Equal("Standby", source.Cluster!.Status.Phase);

        // The way back does not wait for the pod on the dead node either.
        await pair.AskAsync(PromotionMode.Switchover);
        pair.Seal();
        await pair.UntilAsync(() => source.Cluster!.Status.Phase == "Running");
        Assert.Equal(isNodeDown, source.Api.All<V1Pod>().Any(pod => pod.Name() == "demo-2"));
    }

    [Fact]
    public async Task A_seal_is_refused_if_the_member_may_return_with_an_earlier_release()
    {
        using SitePair pair = await SitePair.StartAsync(replicas: 3);
        await pair.AskAsync(PromotionMode.Switchover);
        pair.Source.Kubelet.LoseNodeOf("demo-2");
        Disasters.ForceImage(pair.Source, EarlierImage);
        await pair.StepAsync(3);

        pair.Seal();
        await pair.StepAsync(3);

        Assert.Matches("demo-2 cannot be sealed.*may return with an image", pair.Source.Cluster!.Status.Seal!.Message);
        Assert.False(pair.IsSealed);
    }

    [Fact]
    public async Task A_member_that_fails_under_a_seal_gets_no_earlier_release()
    {
        using SitePair pair = await SitePair.StartAsync(replicas: 3);
        await pair.AskAsync(PromotionMode.Switchover, confirms: false);
        pair.Source.Kubelet.Problems["demo-2"] = PodProblem.OutOfMemory;
        pair.Seal();
        await pair.UntilAsync(() => pair.IsSealed);

        Disasters.ForceImage(pair.Source, EarlierImage);

        for (int step = 0; step < 60; step++)
        {
            await pair.StepAsync();
            IEnumerable<V1Pod> members =
                pair.Source.Api.All<V1Pod>().Where(pod => pod.GetLabel(Names.Member) is not null);
            Assert.DoesNotContain(members, pod => pod.Spec.Containers[0].Image == EarlierImage);
        }
    }
}
