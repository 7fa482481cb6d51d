using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Tls;
using Kv.Testing;
using static Kv.Interop.Tests.Ctl.CtlRun;

namespace Kv.Interop.Tests.Ctl;

/// <summary>Our etcdctl with TLS, authentication and failing members.</summary>
public sealed class CtlConnectionTests
{
    private static NodeProgram[] Servers => [NodeProgram.Ours, NodeProgram.Etcd35];

    [Fact]
    public Task Certificates_are_verified_and_presented() => Task.WhenAll(Servers.Select(async server =>
    {
        await using SecuredNode node = await SecuredNode.StartAsync(server, SecuredNode.DemandsClients);
        string endpoint = node.Process.Endpoint;
        string own = $"--cert {node["alice.crt"]} --key {node["alice.key"]}";
        string bracketed = $"https://[{node.Host}]:{node.Process.Url.Port}";
        Assert.Equal("OK\n", await AskAsync(bracketed, $"put a 1 {own} --cacert {node["ca.crt"]}"));
        Assert.Equal("a\n1\n", await AskAsync(endpoint, $"get a {own} --insecure-skip-tls-verify"));

        using var inPod = new CtlRun();
        inPod.Environment["ETCDCTL_ENDPOINTS"] = endpoint;
        inPod.Environment["ETCDCTL_CACERT"] = node["ca.crt"];
        inPod.Environment["ETCDCTL_CERT"] = node["alice.crt"];
        inPod.Environment["ETCDCTL_KEY"] = node["overridden.key"];
        inPod.Environment["ETCDCTL_API"] = "3";
        ProgramRun run = await inPod.Start(["get", "a", "--key", node["alice.key"]]).Ended;
        Assert.Equal((0, "a\n1\n", ""), (run.ExitCode, run.Output, run.Errors));

        File.WriteAllText(node["other.crt"], new TestAuthority("other").Pem);
        await using SecuredNode misnamed = await SecuredNode.StartAsync(server, [], each => each.Write(
            "server", each.Authority.Issue("server", new TestCertificateOptions { Hosts = ["elsewhere.example"] })));
        await Task.WhenAll(
            MustTimeOutAsync(endpoint, $"get a {own} --cacert {node["other.crt"]}", "unknown authority"),
            MustTimeOutAsync(endpoint, $"get a {own}", "unknown authority"),
            MustTimeOutAsync(endpoint, $"get a --cacert {node["ca.crt"]}", "may require a client certificate"),
            MustTimeOutAsync(endpoint, "get a", "use https://"),
            MustTimeOutAsync(misnamed.Process.Endpoint, $"get a --cacert {misnamed["ca.crt"]}", "not valid for"));
    }));

    [Fact]
    public Task A_watch_logs_in_again_and_resumes_after_a_restart() => Task.WhenAll(Servers.Select(async server =>
    {
        using var folder = new TempDirectory();
        var settings = new NodeSettings(folder["m1"]) { Extra = ["--bcrypt-cost=4"] };
        await using NodeProcess node = await NodeProcess.StartAsync(server, settings);
        Assert.Equal(128, (await TryAsync(node.Endpoint, "user add root", "pw\ntypo\n")).ExitCode);
        Assert.Equal(
            "Password of root: \nType password of root again for confirmation: \nUser root created\n",
            (await TryAsync(node.Endpoint, "user add root", "pw\npw\n")).Output);
        await AskAsync(node.Endpoint, "auth enable");
        using CtlRun watch = Begin(node.Endpoint, "watch a --rev 1 --user root:pw");
        Assert.Equal("Password: \nOK\n", (await TryAsync(node.Endpoint, "put a 1 --user root", "pw\n")).Output);
        await watch.WaitForAsync("1\n");
        await node.KillAsync();

        // The watch cannot reach this address. Setting the password invalidates its token.
        NodeSettings moved = settings with { ClientAddress = Loopback.NextAddress() };
        await using (NodeProcess hidden = await NodeProcess.StartAsync(server, moved))
        {
            await AskAsync(hidden.Endpoint, "put a 2 --user root:pw");
            await TryAsync(hidden.Endpoint, "user passwd root --user root:pw", "pw\npw\n");
        }

        await using NodeProcess again = await NodeProcess.StartAsync(server, settings);
        await AskAsync(again.Endpoint, "put a 3 --user root:pw");
        await watch.WaitForAsync("3\n");
        Assert.Equal("PUT\na\n1\nPUT\na\n2\nPUT\na\n3\n", watch.Output);
    }));

    /// <summary>etcd refuses new calls while it shuts down, but serves open streams until their clients leave.
    /// </summary>
    [Fact]
    [OutsideGate("A renewal must fall into the seconds of a shutdown. CtlCommandTests renews leases.")]
    public async Task A_lease_is_renewed_while_its_member_shuts_down()
    {
        using var folder = new TempDirectory();

        // The long election timeout also lengthens the shutdown, and the lease is renewed every 2 s.
        var settings = new NodeSettings(folder["m1"]) { Extra = ["--election-timeout=3000"] };
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Etcd35, settings);
        string lease = (await AskAsync(node.Endpoint, "lease grant 6")).Split(' ')[1];
        string renewed = $"lease {lease} keepalived with TTL(6)\n";
        using CtlRun watch = Begin(node.Endpoint, "watch a --rev 1");
        await AskAsync(node.Endpoint, "put a 1");
        await watch.WaitForAsync("1\n");
        using CtlRun renewal = Begin(node.Endpoint, $"lease keep-alive {lease}");
        await renewal.WaitForAsync(renewed);

        await node.SendAsync("TERM");
        Assert.True(await node.WaitForOutputAsync("closing etcd server", ProgramRun.TimeMax));

        await renewal.WaitForAsync(renewal.Output + renewed);
    }

    [Fact]
    public async Task Commands_fail_over_and_report_unreachable_endpoints()
    {
        await using var cluster = await TestCluster.StartAsync([NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours]);
        string leader = cluster.Nodes["m1"].Endpoint;
        (NodeProcess frozen, NodeProcess doomed) = (cluster.Nodes["m2"], cluster.Nodes["m3"]);
        await cluster.LeadAsync("m2");
        Assert.Equal(3, (await AskAsync(leader, "endpoint health --cluster")).Count(letter => letter == '\n'));
        (ulong from, ulong to) = (await cluster.IdOfAsync("m2"), await cluster.IdOfAsync("m1"));
        Assert.Equal(
            $"Leadership transferred from {from:x} to {to:x}\n",
            await AskAsync($"{leader},{frozen.Endpoint}", $"move-leader {to:x}"));

        await frozen.PauseAsync();
        string unused = Loopback.NextAddress();
        string endpoints = $"{unused},{frozen.Endpoint},{doomed.Endpoint}";
        using CtlRun watch = Begin(endpoints, "watch a --rev 1");
        await AskAsync(endpoints, "put a 1");
        await watch.WaitForAsync("1\n");
        await frozen.SendAsync("CONT");
        await AskAsync(frozen.Endpoint, "get a");
        await cluster.KillAsync("m3");
        await AskAsync(endpoints, "put a 2");
        await watch.WaitForAsync("2\n");
        Assert.Equal("PUT\na\n1\nPUT\na\n2\n", watch.Output);

        Task refused = MustTimeOutAsync(unused, "put a 3", "Connection refused");
        ProgramRun[] runs = await Task.WhenAll(
            TryAsync($"{unused},{leader}", "endpoint health"), TryAsync($"{unused},{leader}", "endpoint status"));
        Assert.All(runs, run => Assert.Equal((1, leader), (run.ExitCode, run.Output.Split(' ', ',')[0])));
        Assert.EndsWith(
            $"{unused} is unhealthy: failed to commit proposal: context deadline exceeded\nError: unhealthy cluster\n",
            runs[0].Errors);
        Assert.EndsWith($"Failed to get the status of endpoint {unused} (context deadline exceeded)\n", runs[1].Errors);
        await refused;
    }

    [Fact]
    public async Task A_child_of_lock_gets_default_signals_and_the_systems_authorities()
    {
        await using SecuredNode node = await SecuredNode.StartAsync(NodeProgram.Ours, []);

        ProgramRun run = await NodeProgram.Ours.RunAsync(
            "etcdctl", "--endpoints", node.Process.Endpoint, "--cacert", node["ca.crt"], "lock", "name", "--",
            "bash", "-c", "yes | true; echo ${PIPESTATUS[0]} \"$SSL_CERT_DIR\"");

        Assert.Equal($"141 {System.Environment.GetEnvironmentVariable("SSL_CERT_DIR")}\n", run.MustSucceed().Output);
    }

    private static async Task MustTimeOutAsync(string endpoint, string command, string cause)
    {
        ProgramRun run = await TryAsync(endpoint, command);
        Assert.Equal((1, ""), (run.ExitCode, run.Output));
        Assert.Contains(endpoint, run.Errors);
        Assert.Contains(cause, run.Errors);
        Assert.EndsWith("Error: context deadline exceeded\n", run.Errors);
    }
}
