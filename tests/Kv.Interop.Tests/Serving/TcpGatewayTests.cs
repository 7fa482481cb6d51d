using System.Diagnostics;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static Kv.Interop.Tests.Serving.SideBySide;

namespace Kv.Interop.Tests.Serving;

public sealed class TcpGatewayTests
{
    [Fact]
    public Task Connections_take_turns_and_avoid_a_failed_endpoint_until_it_is_back() =>
        CheckAsync(async (program, folder) =>
        {
            await using NodeProcess a = await StartAsync(Member(folder, "a"));
            await using NodeProcess b = await StartAsync(Member(folder, "b"));
            using var gateway = new GatewayProcess(
                [program.File], $"--endpoints=http://{a.Endpoint},{b.Endpoint}", "--retry-delay", "100ms");
            Assert.Equal(["a", "b"], await gateway.AskTwiceAsync());

            await a.KillAsync();
            Assert.Equal(["b", "b"], await gateway.AskTwiceAsync());
            await gateway.MustSayAsync("failed to activate endpoint");
            string large = new('x', 120_000);
            await EtcdctlAsync(gateway.Address, "put", "large", large);
            Assert.Equal(large, await EtcdctlAsync(gateway.Address, "get", "large", "--print-value-only"));

            await using NodeProcess again = await NodeProcess.StartAsync(NodeProgram.Ours, a.Settings);
            await gateway.MustSayAsync("\"activated\"");
            Assert.Equal(["a", "b"], await gateway.AskTwiceAsync());
            Assert.Equal(143, await gateway.StopAsync());
        });

    [Fact]
    public Task Discovery_follows_priorities_and_uses_only_verified_endpoints() => CheckAsync(async (program, folder) =>
    {
        string address = Loopback.NextAddress();
        string[] tls = WriteCertificate(folder, "kv.test", address);
        await using NodeProcess plain = await StartAsync(Member(folder, "plain"));
        string[] secured = [Loopback.NextAddress(), Loopback.NextAddress()];
        await using NodeProcess trusted = await StartAsync(Member(folder, "trusted", tls), secured[0]);
        using var other = new TempDirectory();
        await using NodeProcess forged = await StartAsync(
            Member(folder, "forged", WriteCertificate(other, "kv.test", address)), secured[1]);
        using var dns = new NameServer(
            ("_etcd-client-ssl-blue._tcp.kv.test", secured[0], 3),
            ("_etcd-client-ssl-blue._tcp.kv.test", secured[1], 2),
            ("_etcd-client-blue._tcp.kv.test", plain.Endpoint, 1),
            ("_etcd-client-ssl-blue._tcp.other.test", secured[0], 1));

        // The gateway sees the test's name server through a mount namespace of its own.
        await File.WriteAllTextAsync(folder["resolv.conf"], $"nameserver {dns.Address}\n");
        string[] command =
        [
            "unshare", "--mount", "sh", "-c", "mount --bind \"$0\" /etc/resolv.conf && exec \"$@\"",
            folder["resolv.conf"], program.File,
        ];
        string[] flags =
            ["--discovery-srv-name=blue", $"--trusted-ca-file={folder["ca.pem"]}", $"--endpoints={forged.Endpoint}"];
        using var verified = new GatewayProcess(address, command, [.. flags, "--discovery-srv=kv.test"]);
        using var insecure = new GatewayProcess(command, [.. flags, "--discovery-srv=kv.test", "--insecure-discovery"]);
        using var wrongName = new GatewayProcess(command, [.. flags, "--discovery-srv=other.test"]);
        using var unknown = new GatewayProcess(command, [.. flags, "--discovery-srv=absent.test"]);

        Assert.Equal(["plain", "plain"], await insecure.AskTwiceAsync());
        await unknown.MustSayAsync("dns lookup errors");

        // etcd 3.5.30 forwards to the endpoint with the untrusted certificate.
        if (!program.IsOurs)
            return;
        Assert.Equal(["trusted", "trusted"], await verified.AskTwiceAsync($"--cacert={folder["ca.pem"]}"));
        await wrongName.MustSayAsync($"\"endpoints\":[\"{forged.Endpoint}\"]");
    });

    [Theory]
    [InlineData("--listen-addr=SELF --endpoints=SELF", "should not resolve to the gateway listen addr")]
    [InlineData("--listen-addr=SELF --endpoints=member", "error parsing endpoint \"member\"")]
    [InlineData("--listen-addr=SELF --endpoints=SELF --retry-delay=5", "invalid argument \"5\" for \"--retry-delay\"")]
    [InlineData("--listen-addr=SELF --endpoints=SELF --surplus", "--surplus")]
    [InlineData("--listen-addr=23790 --endpoints=SELF", "failed to validate listen address")]
    public Task Invalid_flags_are_rejected(string flags, string message) => CheckAsync(async (program, _) =>
    {
        string[] arguments = flags.Replace("SELF", Loopback.NextAddress(), StringComparison.Ordinal).Split(' ');
        ProgramRun run = await program.RunAsync(["gateway", "start", .. arguments]);
        Assert.Equal(1, run.ExitCode);
        Assert.Contains(message, run.Output + run.Errors);
    });

    [Fact]
    public Task A_flag_may_precede_the_command() => CheckAsync(async (program, _) =>
    {
        string self = Loopback.NextAddress();
        ProgramRun run = await program.RunAsync("gateway", $"--endpoints={self}", "start", $"--listen-addr={self}");
        Assert.Contains("should not resolve to the gateway listen addr", run.Output + run.Errors);
    });

    [Fact]
    public async Task The_gateway_fails_without_a_command() =>
        Assert.Equal(1, (await NodeProgram.Ours.RunAsync("gateway")).ExitCode);

    [Fact]
    public async Task The_grpc_proxy_command_names_the_alternatives()
    {
        ProgramRun run = await NodeProgram.Ours.RunAsync("grpc-proxy", "start");
        Assert.Equal(1, run.ExitCode);
        Assert.Contains("etcd gateway start", run.Errors);
    }

    private static async Task<NodeProcess> StartAsync(NodeSettings settings, string? tlsAddress = null)
    {
        if (tlsAddress is not null)
            settings = settings.With($"--listen-client-urls=http://{settings.ClientAddress},https://{tlsAddress}");
        return await NodeProcess.StartAsync(NodeProgram.Ours, settings);
    }

    private sealed class GatewayProcess : IDisposable
    {
        private readonly Process _process;
        private readonly ProcessOutput _output;

        public GatewayProcess(string[] command, params string[] flags)
            : this(Loopback.NextAddress(), command, flags)
        {
        }

        public GatewayProcess(string address, string[] command, string[] flags)
        {
            Address = address;
            string[] arguments = [.. command[1..], "gateway", "start", $"--listen-addr={address}", .. flags];
            _process = Process.Start(new ProcessStartInfo(command[0], arguments)
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
            _output = new ProcessOutput(_process);
        }

        public string Address { get; }

        public async Task MustSayAsync(string text) =>
            Assert.True(await _output.WaitForOutputAsync(text, WaitTimeout), _output.Text);

        /// <summary>The sorted names of the lone members that two connections reach.</summary>
        public async Task<string[]> AskTwiceAsync(params string[] flags)
        {
            await MustSayAsync("ready to proxy client requests");
            string[] list = [.. flags, "member", "list"];
            string[] rows = [await EtcdctlAsync(Address, list), await EtcdctlAsync(Address, list)];
            return [.. rows.Select(row => row.Split(", ")[2]).Order(StringComparer.Ordinal)];
        }

        public async Task<int> StopAsync()
        {
            await ProgramRun.StartAsync("/bin/kill", ["-TERM", $"{_process.Id}"]);
            await _process.WaitForExitAsync().WaitAsync(WaitTimeout);
            return _process.ExitCode;
        }

        public void Dispose()
        {
            _process.Kill();
            _process.Dispose();
        }
    }
}
