using Etcdserverpb;
using Grpc.Core;
using Kv.Client;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Tls;
using Kv.Testing;

namespace Kv.Interop.Tests.RealClients;

/// <summary>Takes clusters through a rotation of the CA, until the connections of the old one are closed.</summary>
[OutsideGate("It waits for the files to settle. OpenConnectionTests checks the rules in simulated time.")]
public sealed class RotationTests : IDisposable
{
    private const string Closing = "no longer trusted";
    private const string Maps = "/api/v1/namespaces/default/configmaps";

    private static readonly NodeProgram Ours = NodeProgram.Ours;
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(60);

    private readonly TempDirectory _folder = new();
    private readonly PeerFiles _peers = new();
    private readonly TestAuthority _old;
    private readonly TestAuthority _new = new("next");
    private readonly Dictionary<string, string> _addresses = [];

    // Every test begins after the first step, because etcd and the clients read their CAs only at the start.
    public RotationTests()
    {
        _old = _peers.Authority;
        _peers.Trust(_old, _new);
        File.WriteAllText(_folder["clients.crt"], _old.Pem + _new.Pem);
    }

    [Fact]
    public async Task Members_reconnect_without_a_failed_write_or_an_election()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([Ours, Ours, Ours], Secure);
        ulong term = (await cluster.StatusAsync(await cluster.LeaderAsync())).RaftTerm;
        await using var writer = new SteadyWriter("w/", () => [.. cluster.Nodes.Values], WaitMax);
        await writer.MoreAsync(20, WaitMax);

        await ReissueAsync(cluster);
        await DropOldAuthorityAsync(cluster);

        await writer.MoreAsync(200, WaitMax);
        await writer.MustAllBeAtAsync(cluster.Nodes["m1"]);
        Assert.Equal((0, term), (writer.Failures, (await cluster.StatusAsync("m1")).RaftTerm));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Real_clients_and_an_API_server_lose_no_event_lease_or_lock(bool isMixed)
    {
        ClientProgram[] programs = await ClientProgram.FindAllAsync(_folder.Path);
        await using TestCluster cluster =
            await TestCluster.StartAsync([Ours, Ours, isMixed ? NodeProgram.Etcd35 : Ours], Secure);
        await cluster.LeadAsync("m3");
        using var root = new RootSession(cluster);
        await root.EnableAuthAsync();
        string files = Issue("client", _old);
        using var servers = new ApiServers();
        using HttpClient api = await servers.StartAsync(cluster, "plane",
        [
            $"--etcd-servers={string.Join(',', _addresses.Values.Select(each => $"https://{each}"))}",
            $"--etcd-cafile={files}/ca.crt", $"--etcd-certfile={files}/tls.crt", $"--etcd-keyfile={files}/tls.key",
        ]);
        using var events = new StreamReader(await api.GetStreamAsync(new Uri($"{Maps}?watch=1", UriKind.Relative)));

        // npm's library cannot load a certificate again. It stands for an application that has been restarted.
        RunningClient[] clients =
            [.. programs.Select(each => Start(each, each.Name == "npm-etcd3" ? Issue("npm", _new) : files))];
        try
        {
            var run = new FaultRun(cluster, root, clients, new Random(1));
            await run.PlayAsync(
                () => root.CallAsync<AuthRoleAddResponse>("Auth/RoleAdd", new AuthRoleAddRequest { Name = "other" }),
                () => run.WriteDuringAsync(ReissueAsync(cluster)),
                () => run.WriteDuringAsync(DropOldAuthorityAsync(cluster)));
            Assert.All(clients, client => Assert.True(client.Losses.IsEmpty, $"{client}\n{client.Messages}"));
        }
        finally
        {
            Array.ForEach(clients, client => client.Dispose());
        }

        (await api.PostAsJsonAsync(Maps, new { metadata = new { name = "rotated" } })).EnsureSuccessStatusCode();
        Assert.Contains("rotated", await events.ReadLineAsync().WaitAsync(WaitMax));
    }

    public void Dispose()
    {
        _peers.Dispose();
        _folder.Dispose();
    }

    private static IEnumerable<NodeProcess> OwnMembers(TestCluster cluster) =>
        cluster.Nodes.Values.Where(node => node.Program.IsOurs);

    private RunningClient Start(ClientProgram program, string files) =>
        new(program with { Command = ["env", $"TLS_FILES={files}", .. program.Command] }, _addresses.Values);

    // The plain port is for the test's own calls.
    private NodeSettings Secure(NodeSettings settings)
    {
        string address = _addresses[settings.Name] = Loopback.NextAddress();
        string files = Issue(settings.Name, _old);
        return _peers.Complete(
            settings,
            $"--listen-client-urls=http://{settings.ClientAddress},https://{address}",
            $"--cert-file={files}/tls.crt",
            $"--key-file={files}/tls.key",
            $"--trusted-ca-file={_folder["clients.crt"]}",
            "--client-cert-auth",
            "--bcrypt-cost=4");
    }

    private string Issue(string owner, TestAuthority authority)
    {
        string files = Directory.CreateDirectory(_folder[owner]).FullName;
        string[] hosts = _addresses.TryGetValue(owner, out string? address) ? [address.Split(':')[0]] : [];
        authority.Issue("root", new() { Hosts = [.. hosts, "my-etcd-server"] }) // the name that dotnet-etcd expects
            .WriteTo($"{files}/tls.crt", $"{files}/tls.key");
        File.WriteAllText($"{files}/ca.crt", _old.Pem + _new.Pem);
        return files;
    }

    private async Task ReissueAsync(TestCluster cluster)
    {
        _peers.Authority = _new;
        _peers.IssueAgain();
        foreach (string owner in _addresses.Keys.Append("client"))
            Issue(owner, _new);
        foreach (NodeProcess node in OwnMembers(cluster))
        {
            Assert.True(await node.WaitForOutputAsync("the peer was asked to reconnect", WaitMax), node.Output);
            Assert.DoesNotContain(Closing, node.Output);
        }
    }

    // A watch that keeps its old certificate shows when each member has closed the old connections.
    private async Task DropOldAuthorityAsync(TestCluster cluster)
    {
        TestCertificate leaked = _old.Issue("root");
        List<Task> closings = [];
        foreach (NodeProcess node in OwnMembers(cluster))
        {
            var channel = new ClientChannel(
                $"https://{_addresses[node.Settings.Name]}",
                ChannelTls.CreateOptions(_new.Pem, new KeyCertificatePair(leaked.ChainPem, leaked.KeyPem)));
            AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Watch.WatchClient(channel).Watch();
            await watch.RequestStream.WriteAsync(new() { CreateRequest = new() });
            Assert.True(await watch.ResponseStream.MoveNext());
            closings.Add(MustEndAsync(channel, watch.ResponseStream));
        }

        _peers.Trust(_new);
        await File.WriteAllTextAsync(_folder["clients.crt"], _new.Pem);
        await Task.WhenAll(closings).WaitAsync(WaitMax);

        static async Task MustEndAsync(ClientChannel channel, IAsyncStreamReader<WatchResponse> responses)
        {
            using (channel)
            {
                RpcException ended = await Assert.ThrowsAsync<RpcException>(() => responses.MoveNext());
                Assert.Equal(StatusCode.Unavailable, ended.StatusCode);
            }
        }
    }
}
