using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kvoperator;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Interop.Tests.Ctl;

/// <summary>What an administrator sees of a member: its status, its log and its errors.</summary>
public sealed class AdministrationTests
{
    private static readonly NodeProgram[] One = [NodeProgram.Ours];

    [Fact]
    public async Task Any_user_can_have_a_member_described_but_only_root_sees_clients_or_moves_the_leader()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(One, "--bcrypt-cost", "4");
        string endpoint = cluster.Nodes["m1"].Endpoint;
        using var channel = new ClientChannel($"http://{endpoint}");
        var member = new MemberState.MemberStateClient(channel);
        foreach (string command in (string[])["put k v", "user add root:pw", "user add app:pw", "auth enable"])
            await CtlRun.AskAsync(endpoint, command);
        Metadata root = await LogInAsync(channel, "root");
        Metadata app = await LogInAsync(channel, "app");

        await member.SetPreferredAsync(new() { IsPreferred = true }, root);
        RpcException refused = await Assert.ThrowsAsync<RpcException>(async () =>
            await member.SetPreferredAsync(new() { IsPreferred = false }, app));
        RpcException notDrained = await Assert.ThrowsAsync<RpcException>(async () =>
            await member.DrainClientsAsync(new(), app));
        MemberDescription ofRoot = await member.DescribeAsync(new(), root);
        MemberDescription ofUser = await member.DescribeAsync(new(), app);

        Assert.Equal(StatusCode.PermissionDenied, refused.StatusCode);
        Assert.Equal(StatusCode.PermissionDenied, notDrained.StatusCode);
        Assert.NotNull(ofRoot.Clients);
        Assert.Null(ofUser.Clients);
        Assert.Equal((true, 1L, "none"), (ofUser.IsPreferred, ofUser.Writes, ofUser.Seal));
        Assert.Equal(ofUser.Status.RaftIndex, ofUser.LastEntry.Index);
        await Assert.ThrowsAsync<RpcException>(async () => await member.DescribeAsync(new()));
    }

    [Fact]
    public async Task A_downgrade_that_is_not_needed_is_refused_with_the_reason()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(One);
        string endpoint = cluster.Nodes["m1"].Endpoint;
        await cluster.UntilAsync("the cluster has a version", async () =>
            (await CtlRun.TryAsync(endpoint, "downgrade validate 3.4")).ExitCode == 0);

        ProgramRun needless = await CtlRun.TryAsync(endpoint, "downgrade enable 3.6");
        Assert.Contains("no downgrade is needed, because the cluster version is 3.5", needless.Errors);
        foreach (string target in (string[])["3.3", "3.7"])
            Assert.EndsWith("target version\n", (await CtlRun.TryAsync(endpoint, $"downgrade enable {target}")).Errors);
    }

    [Fact]
    public async Task Membership_changes_are_logged_as_by_etcd()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours, NodeProgram.Etcd35]);
        await cluster.JoinAsync("m3", NodeProgram.Ours);
        string id = $"{await cluster.IdOfAsync("m3"):x}";
        await cluster.RemoveAsync("m3");
        await cluster.UntilAsync("both have logged the removal", () => Task.FromResult(
            cluster.Nodes.Values.All(node => node.Output.Contains("\"removed member\"", StringComparison.Ordinal))));

        foreach (string message in (string[])["added member", "promote member", "removed member"])
        {
            // Newer versions of etcd have more fields than 3.5.
            JsonObject ours = LastLine(cluster.Nodes["m1"], message);
            Assert.Contains(id, ours.ToJsonString());
            foreach ((string name, JsonNode? value) in LastLine(cluster.Nodes["m2"], message))
            {
                Assert.True(ours.ContainsKey(name), $"{message} lacks {name}");
                if (name is not ("ts" or "caller" or "local-member-id"))
                    Assert.Equal(value!.ToJsonString(), ours[name]!.ToJsonString());
            }
        }
    }

    [Fact]
    public async Task A_start_defragments_the_database_only_above_the_threshold()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(One);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[500_000]) };
        long revision = 0;
        for (int count = 0; count < 12; count++)
            revision = (await cluster.AskAsync<PutResponse>("m1", "KV/Put", put)).Header.Revision;
        await cluster.AskAsync<HashResponse>("m1", "Maintenance/Hash", new HashRequest()); // commits the puts
        await cluster.AskAsync<CompactionResponse>(
            "m1", "KV/Compact", new CompactionRequest { Revision = revision, Physical = true });

        await cluster.StopAsync("m1");
        await cluster.RestartAsync("m1", "--bootstrap-defrag-threshold-megabytes", "100");
        Assert.True((await cluster.StatusAsync("m1")).DbSize > 6_000_000);
        await cluster.StopAsync("m1");
        await cluster.RestartAsync("m1", "--experimental-bootstrap-defrag-threshold-megabytes", "2");
        Assert.True((await cluster.StatusAsync("m1")).DbSize < 3_000_000);
        var kept = await cluster.AskAsync<RangeResponse>("m1", "KV/Range", new RangeRequest { Key = put.Key });
        Assert.Equal(put.Value, Assert.Single(kept.Kvs).Value);
    }

    private static JsonObject LastLine(NodeProcess node, string message) => JsonNode.Parse(
        node.Output.Split('\n').Last(line => line.Contains($"\"{message}\"", StringComparison.Ordinal)))!.AsObject();

    private static async Task<Metadata> LogInAsync(ClientChannel channel, string user)
    {
        AuthenticateResponse login = await new Auth.AuthClient(channel)
            .AuthenticateAsync(new AuthenticateRequest { Name = user, Password = "pw" });
        return new Metadata { { "token", login.Token } };
    }
}
