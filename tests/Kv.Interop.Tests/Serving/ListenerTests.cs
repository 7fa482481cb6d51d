using System.Net;
using System.Net.Sockets;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static Kv.Interop.Tests.Serving.SideBySide;

namespace Kv.Interop.Tests.Serving;

public sealed class ListenerTests
{
    private const string Ready = "ready to serve client requests";

    [Fact]
    public Task One_port_serves_http_and_https() => CheckAsync(async (program, folder) =>
    {
        NodeSettings settings = Member(folder, "a");
        string address = settings.ClientAddress;
        await using NodeProcess node = await NodeProcess.StartAsync(program, settings.With(
            [$"--listen-client-urls=http://{address},https://{address}", .. WriteCertificate(folder, address)]));

        await EtcdctlAsync($"https://{address}", $"--cacert={folder["ca.pem"]}", "put", "k", "v");
        using var http = new HttpClient();
        Assert.Contains("\"true\"", await http.GetStringAsync(new Uri(node.Url, "/health")));
        Assert.Equal("k\nv", await EtcdctlAsync($"http://{address}", "get", "k"));
    });

    [Theory]
    [InlineData("unix")]
    [InlineData("unixs")]
    [InlineData("mapped")]
    public async Task Members_form_a_cluster_with_etcd_over_unusual_peer_urls(string kind)
    {
        using var folder = new TempDirectory();
        WriteCertificate(folder, "localhost");
        string[] tls = kind == "unixs"
            ? ["--peer-cert-file=cert.pem", "--peer-key-file=key.pem", "--peer-trusted-ca-file=ca.pem",
                "--experimental-peer-skip-client-san-verification"]
            : [];
        NodeSettings[] members =
        [
            .. Enumerable.Range(1, 3).Select(number => Member(folder, $"m{number}", tls)).Select((member, index) =>
                kind == "mapped"
                    ? member.With($"--listen-client-urls=http://{Mapped(member.ClientAddress)}")
                        with { PeerAddress = Mapped(member.PeerAddress) }
                    : member with { PeerScheme = kind, PeerAddress = $"localhost:{2380 + index}" }),
        ];
        string cluster = $"--initial-cluster={string.Join(',', members.Select(each => $"{each.Name}={each.PeerUrl}"))}";
        await using var first = NodeProcess.Launch(NodeProgram.Ours, members[0].With(cluster));
        await using var second = NodeProcess.Launch(NodeProgram.Ours, members[1].With(cluster));
        await Task.WhenAll(first.MustSayAsync(Ready), second.MustSayAsync(Ready));
        await using NodeProcess etcd = await NodeProcess.StartAsync(NodeProgram.Etcd35, members[2].With(cluster));

        // Followers forward lease queries to the leader in requests of their own.
        string lease = (await EtcdctlAsync(etcd.Endpoint, "lease", "grant", "600")).Split(' ')[1];
        foreach (NodeSettings member in members)
            Assert.Contains("TTL(600s)", await EtcdctlAsync(member.ClientAddress, "lease", "timetolive", lease));

        static string Mapped(string address) => "[::ffff:" + address.Replace(":", "]:", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Peer_sockets_may_have_long_absolute_paths()
    {
        using var folder = new TempDirectory();
        NodeSettings a = Member(folder, "a") with { PeerScheme = "unix", PeerAddress = folder["A"].PadRight(107, 'x') };
        NodeSettings b = Member(folder, "b") with { PeerScheme = "unix", PeerAddress = folder["B"].PadRight(107, 'x') };
        string cluster = $"--initial-cluster=a={a.PeerUrl},b={b.PeerUrl}";
        await using var first = NodeProcess.Launch(NodeProgram.Ours, a.With(cluster));
        await using NodeProcess second = await NodeProcess.StartAsync(NodeProgram.Ours, b.With(cluster));
        await EtcdctlAsync(second.Endpoint, "put", "k", "v");
    }

    [Fact]
    public Task Without_a_quorum_connections_wait_and_writes_exceed_their_deadline() =>
        CheckAsync(async (program, folder) =>
        {
            NodeSettings a = Member(folder, "a");
            NodeSettings b = Member(folder, "b");
            string cluster = $"--initial-cluster=a={a.PeerUrl},b={b.PeerUrl}";
            await using var first = NodeProcess.Launch(program, a.With(cluster));
            using TcpClient early = await ConnectOnceBoundAsync(a.ClientAddress);
            await early.GetStream().WriteAsync("GET /health HTTP/1.0\r\n\r\n"u8.ToArray());

            await using NodeProcess second = await NodeProcess.StartAsync(program, b.With(cluster));
            using var reader = new StreamReader(early.GetStream());
            Assert.Contains("\"health\":\"true\"", await reader.ReadToEndAsync().WaitAsync(WaitTimeout));

            await second.KillAsync();
            await Metrics.WaitForAsync(first.Url, "etcd_server_has_leader", 0);
            using var http = new HttpClient();
            using var put = new StringContent("""{"key":"YQ=="}""");
            HttpResponseMessage[] answers = await Task.WhenAll(
                http.PostAsync(new Uri(first.Url, "/v3/kv/put"), put), http.GetAsync(new Uri(first.Url, "/readyz")));
            Assert.Equal(HttpStatusCode.GatewayTimeout, answers[0].StatusCode);
            Assert.Contains("\"context deadline exceeded\"", await answers[0].Content.ReadAsStringAsync());
            Assert.Contains(
                "[-]linearizable_read failed: etcdserver: request timed out\n",
                await answers[1].Content.ReadAsStringAsync());
        });

    [Fact]
    public async Task A_member_can_be_configured_to_refuse_connections_until_it_is_ready()
    {
        using var folder = new TempDirectory();
        string metrics = $"http://{Loopback.NextAddress()}";
        NodeSettings a = Member(folder, "a", $"--listen-metrics-urls={metrics}") with
        {
            Environment = new Dictionary<string, string> { ["KV_LISTEN_WHEN_READY"] = "true" },
        };
        NodeSettings b = Member(folder, "b");
        string cluster = $"--initial-cluster=a={a.PeerUrl},b={b.PeerUrl}";
        await using var first = NodeProcess.Launch(NodeProgram.Ours, a.With(cluster));
        await first.MustSayAsync("serving metrics");

        // A member of another cluster starts later and binds its port without a quorum. It also stops without one.
        NodeSettings c = Member(folder, "c");
        await using var usual = NodeProcess.Launch(
            NodeProgram.Ours, c.With($"--initial-cluster=c={c.PeerUrl},absent=http://{Loopback.NextAddress()}"));
        using TcpClient waiting = await ConnectOnceBoundAsync(c.ClientAddress);
        await usual.StopAsync();
        Assert.Equal(143, usual.ExitCode);

        using var refused = new TcpClient();
        await Assert.ThrowsAsync<SocketException>(() => refused.ConnectAsync(IPEndPoint.Parse(a.ClientAddress)));
        await using var second = NodeProcess.Launch(NodeProgram.Ours, b.With(cluster));
        await first.MustSayAsync(Ready);
        await EtcdctlAsync(a.ClientAddress, "put", "k", "v");
    }

    private static async Task<TcpClient> ConnectOnceBoundAsync(string address)
    {
        using var limit = new CancellationTokenSource(WaitTimeout);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (true)
        {
            var client = new TcpClient();
            try
            {
                await client.ConnectAsync(IPEndPoint.Parse(address), limit.Token);
                return client;
            }
            catch (SocketException)
            {
                client.Dispose();
                await timer.WaitForNextTickAsync(limit.Token);
            }
        }
    }
}
