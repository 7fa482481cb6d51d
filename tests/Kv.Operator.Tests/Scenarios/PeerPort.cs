using Kv.Operator.Members;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Connects to the members' peer ports with the certificate of the cluster's clients.</summary>
internal static class PeerPort
{
    public static async Task<bool> AnswersAsync(MemberEndpoint member)
    {
        using var channels = new MemberChannels(TimeProvider.System);
        MemberEndpoint peer = member with { Address = new UriBuilder(member.Address) { Port = 2380 }.Uri };
        return (await channels.ClusterVersionAsync(
            peer, ScenarioCluster.WaitTimeout, CancellationToken.None)).Length > 0;
    }

    public static async Task MustRejectClientsAsync(ScenarioCluster cluster)
    {
        using var limit = new CancellationTokenSource(ScenarioCluster.WaitTimeout);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        Assert.NotEmpty(cluster.Running());
        foreach (MemberEndpoint member in cluster.Running())
        {
            Assert.False(await AnswersAsync(member), $"The peer port of {member.Member} accepts a client.");
            while (!(await cluster.Site.Kubectl.RunAsync("logs", member.Member, "-n", cluster.Site.Space))
                .Contains("client certificate authentication failed", StringComparison.Ordinal))
            {
                await timer.WaitForNextTickAsync(limit.Token);
            }
        }
    }
}
