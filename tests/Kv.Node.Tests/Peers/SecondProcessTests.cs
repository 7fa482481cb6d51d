using System.Net;
using Kv.Peers;
using Kv.Peers.Outbound;
using Kv.Raft;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Peers;

/// <summary>Tests which process may act as member 2, over real sockets.</summary>
public sealed class SecondProcessTests
{
    private const string Nowhere = "http://127.0.0.1:1";

    private static readonly NodeId Claimed = new(2);
    private static readonly HttpClient Client = new();

    public static MatrixTheoryData<string, string> Requests => new(
        [
            "GET /raft/stream/msgapp/2", "GET /raft/stream/message/2", "POST /raft", "POST /raft/snapshot",
            "POST /leases", "POST /leases/internal", "POST /members/promote/3", "GET /members/hashkv",
            "POST /leases/batch",
        ],
        ["", "0123"]);

    [Theory]
    [MemberData(nameof(Requests))]
    public async Task Every_route_refuses_a_second_process_with_or_without_an_ID(string route, string process)
    {
        await using PeerNode node = await PeerNode.StartAsync(1);
        await using PeerNode real = await PeerNode.StartAsync(2);
        PeerNode.Join(node, real);
        await PeerNode.UntilConnectedAsync(node, real);

        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(node, process, route));

        Assert.Equal((1, 0), (node.RefusedClaims, node.Losses));
    }

    [Fact]
    public async Task Forwarded_requests_name_their_process()
    {
        await using PeerNode node = await PeerNode.StartAsync(1);
        await using PeerNode real = await PeerNode.StartAsync(2);
        await using PeerNode copy = await PeerNode.StartAsync(2);
        PeerNode.Join(node, real);
        var url = new Uri(node.Url);
        using var client = new PeerClient(PeerNode.WaitTimeout, tls: null);

        client.IdentifyAs(real.Transport);
        Assert.Equal(7, (await client.KeepAliveAsync(url, 7, default)).Value);

        client.IdentifyAs(copy.Transport);
        await Assert.ThrowsAsync<HttpRequestException>(() => client.KeepAliveAsync(url, 7, default));
        await Assert.ThrowsAsync<HttpRequestException>(() => client.TimeToLiveAsync(url, new(), 0, default));
        await Assert.ThrowsAsync<HttpRequestException>(() => client.PromoteAsync(url, 3, "", default));
        await Assert.ThrowsAsync<HttpRequestException>(
            () => client.GetHashAsync(url, node.ClusterId, 1, source: default, default));
    }

    [Theory]
    [InlineData("")]
    [InlineData("0123")]
    public async Task A_restarted_member_refuses_a_copy_of_a_member_that_is_down(string process)
    {
        await using PeerNode node = await PeerNode.StartAsync(1);
        node.Transport.AddPeer(Claimed, [Nowhere]);

        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(node, process));
    }

    [Fact]
    public async Task Another_member_at_the_peer_URL_confirms_nothing()
    {
        await using PeerNode node = await PeerNode.StartAsync(1);
        await using PeerNode other = await PeerNode.StartAsync(3);
        node.Transport.AddPeer(Claimed, [other.Url]);

        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(node, other.Transport.Process));
    }

    [Fact]
    public async Task A_member_that_only_a_third_member_reaches_is_admitted()
    {
        await using PeerNode node = await PeerNode.StartAsync(1);
        await using PeerNode real = await PeerNode.StartAsync(2);
        await using PeerNode third = await PeerNode.StartAsync(3);
        PeerNode.Join(real, third);
        await PeerNode.UntilConnectedAsync(real, third);
        node.Transport.AddPeer(third.Id, [third.Url]);
        node.Transport.AddPeer(real.Id, [Nowhere]);

        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(node, ""));
        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(node, "0123"));
        Assert.Equal(HttpStatusCode.OK, await AskAsync(node, real.Transport.Process));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_member_that_missed_an_update_or_an_addition_asks_the_others_for_the_URL(bool isListed)
    {
        await using PeerNode node = await PeerNode.StartAsync(1);
        await using PeerNode real = await PeerNode.StartAsync(2);
        await using PeerNode third = await PeerNode.StartAsync(3);
        third.Members = [new ClusterMember(real.Id.Value, [real.Url], IsLearner: false, "m2", [])];
        node.Transport.AddPeer(third.Id, [third.Url]);
        if (isListed)
            node.Transport.AddPeer(real.Id, [Nowhere]);

        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(node, "0123"));
        Assert.Equal(HttpStatusCode.OK, await AskAsync(node, real.Transport.Process));
    }

    [Fact]
    public async Task A_live_process_keeps_the_ID_until_it_ends_even_if_the_URL_leads_elsewhere()
    {
        await using PeerNode node = await PeerNode.StartAsync(1);
        await using PeerNode first = await PeerNode.StartAsync(2);
        await using PeerNode second = await PeerNode.StartAsync(2);
        PeerNode.Join(node, first);
        await PeerNode.UntilConnectedAsync(node, first);
        first.Transport.Send(TransportTests.Heartbeat(first, node, commit: 1));
        await node.NextAsync();

        node.Transport.UpdatePeer(Claimed, [second.Url]);
        second.Transport.AddPeer(node.Id, [node.Url]);
        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(node, second.Transport.Process));
        await first.StopListeningAsync();

        await PeerNode.UntilAsync(() => second.HasStreamsTo(node.Id), "the second process is dialled");
        await PeerNode.UntilAsync(() => first.Transport.ActiveSince(node.Id) is null, "the first lost its streams");
        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(node, first.Transport.Process));
    }

    [Fact]
    public async Task A_member_can_go_back_to_a_release_without_process_IDs()
    {
        await using PeerNode node = await PeerNode.StartAsync(1);
        await using PeerNode real = await PeerNode.StartAsync(2);
        node.Transport.AddPeer(Claimed, [real.Url]);
        Assert.Equal(HttpStatusCode.OK, await AskAsync(node, real.Transport.Process));
        await real.StopListeningAsync();

        await using var old = RawPeer.Answering(
            "HTTP/1.1 200 OK\r\nX-Etcd-Cluster-Id: c1\r\nContent-Length: 2\r\n\r\n[]");
        node.Transport.UpdatePeer(Claimed, [old.Url]);

        Assert.Equal(HttpStatusCode.OK, await AskAsync(node, ""));
        Assert.Equal(HttpStatusCode.Conflict, await AskAsync(node, "0123"));
    }

    [Fact]
    public async Task Verification_can_be_turned_off()
    {
        await using PeerNode node = await PeerNode.StartAsync(1, options => options with { VerifiesProcesses = false });
        node.Transport.AddPeer(Claimed, [Nowhere]);

        Assert.Equal(HttpStatusCode.OK, await AskAsync(node, "0123"));
    }

    /// <summary>The URL leads nowhere, as after a restart while DNS caches hold the previous address.</summary>
    [Theory]
    [InlineData("127.0.0.1.svc.cluster.local", true)]
    [InlineData("127.0.0.11.svc.cluster.local", false)]
    public async Task The_pod_that_the_peer_URL_names_is_admitted_without_a_call_back(string pod, bool isAdmitted)
    {
        await using PeerNode node = await PeerNode.StartAsync(1);
        await using PeerNode member = await PeerNode.StartAsync(2, options => options with { Pod = pod });
        node.Transport.AddPeer(Claimed, [Nowhere]);
        member.Transport.AddPeer(node.Id, [node.Url]);

        await PeerNode.UntilAsync(() => node.HasStreamsTo(Claimed) || node.RefusedClaims > 0, "dialled");

        Assert.Equal(isAdmitted, node.RefusedClaims == 0);
    }

    [Theory]
    [InlineData("# Kubernetes-managed hosts file.", "::1\tlocalhost ip6-localhost", "s-0.s-peers.a.svc.cluster.local")]
    [InlineData("# Kubernetes-managed hosts file.", "# Entries added by HostAliases.", "")]
    [InlineData("# Kubernetes-managed hosts file (host network).", "", "")]
    [InlineData("127.0.0.1\tlocalhost", "", "")]
    public void Only_the_kubelet_names_a_pod(string first, string second, string name) =>
        Assert.Equal(name, PodName.Find([first, second, "10.0.0.7\ts-0.s-peers.a.svc.cluster.local\ts-0"]));

    [Theory]
    [InlineData("s-0.s-peers.drill.svc.cluster.local", "s-0.s-peers.a.svc.cluster.local", true)]
    [InlineData("c-0.c-peers.a.svc.cluster.local", "s-0.s-peers.a.svc", true)]
    [InlineData("s-0.s-peers.a.svc.cluster.local", "s-0.s-peers.a.svc", false)]
    [InlineData("s-0.s-peers.a.svc.cluster.local", "service-of-s-0.a.svc.cluster.local", false)]
    [InlineData("", "s-0.s-peers.a.svc", false)]
    public void A_pod_that_answers_at_the_name_of_another_is_not_the_member(string pod, string host, bool isOther) =>
        Assert.Equal(isOther, PodName.Contradicts(pod, new Uri($"http://{host}:2380")));

    private static async Task<HttpStatusCode> AskAsync(PeerNode node, string process, string route = "POST /leases")
    {
        string[] parts = route.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), node.Url + parts[1]);
        request.Headers.Add(PeerHeaders.From, Claimed.ToString());
        request.Headers.Add(PeerHeaders.To, node.Id.ToString());
        request.Headers.Add(PeerHeaders.Version, node.Versions.Server);
        request.Headers.Add(PeerHeaders.ClusterId, PeerHeaders.ToText(node.ClusterId));
        if (process.Length > 0)
            request.Headers.Add(PeerHeaders.Process, process);
        using HttpResponseMessage response = await Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        return response.StatusCode;
    }
}
