using Kv.Operator.Clusters.Status;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A wait for users that ends by itself asks for no attention.</summary>
[Quick]
public sealed class RoutineWaitTests
{
    private const string NoVoter = "No voting member of the cluster demo answers the operator yet.";
    private const string NewIssuer = "The cluster demo is changing its issuer.";

    [Theory]
    [InlineData(NoVoter, null, "None")]
    [InlineData(NoVoter, true, "None")]
    [InlineData(NewIssuer, true, "None")]
    [InlineData(NewIssuer, null, "Now")]
    public async Task A_routine_wait_of_the_users_is_no_problem(string message, bool? isOn, string attention)
    {
        using var world = new Harness();
        await world.SettleAsync();
        world.Change(cluster => cluster.Spec.Auth = new() { Enabled = true });

        await StatusWriter.SaveAsync(
            world.Api,
            world.Cluster!,
            next => next.Status.Auth = new() { Enabled = isOn, Message = message },
            CancellationToken.None);

        Assert.Equal(attention, world.Cluster!.Status.Attention);
    }
}
