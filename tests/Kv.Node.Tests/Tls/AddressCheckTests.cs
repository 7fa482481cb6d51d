using System.Net;
using Kv.Server.Tls;
using Kv.Testing;

namespace Kv.Node.Tests.Tls;

public sealed class AddressCheckTests
{
    private const string OfService = "*.store-peers.shop.svc.cluster.local";

    private static readonly TestAuthority Authority = new();
    private static readonly IPAddress Pod = IPAddress.Parse("10.1.0.7");

    private readonly ManualTime _time = new();
    private readonly FixedResolver _dns = new();

    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("127.0.0.1", true, "127.0.0.1")]
    [InlineData("127.0.0.1", true, "10.0.0.1", "127.0.0.1")]
    [InlineData("127.0.0.1", false, "10.0.0.1")]
    [InlineData("127.0.0.6", true, "*.store-peers.shop.svc", "localhost", "127.0.0.6")]
    [InlineData("::1", true, "::1")]
    [InlineData("::ffff:127.0.0.1", true, "127.0.0.1")]
    [InlineData("127.0.0.1", true, "localhost")]
    [InlineData("127.0.0.1", true, "10.0.0.1", "localhost")]
    [InlineData("192.0.2.1", false, "localhost")]
    [InlineData("127.0.0.1", false, "nowhere.invalid")]
    [InlineData("192.0.2.1", false, "*.nowhere.invalid")]
    public async Task The_remote_address_must_match_the_SANs(string from, bool isWelcome, params string[] hosts)
    {
        TestCertificate certificate = Authority.Issue("m1", new TestCertificateOptions { Hosts = hosts });
        string? fault = await AddressCheck.Default.FindFaultAsync(
            certificate.Certificate, new IPEndPoint(IPAddress.Parse(from), 1), CancellationToken.None);

        Assert.Equal(isWelcome, fault is null);
    }

    [Fact]
    public async Task Any_name_of_the_address_may_match()
    {
        _dns.Names = ["10-1-0-7.store.shop.svc.cluster.local", "a.kv.test"];

        Assert.Null(await CheckAsync("*.kv.test"));
        Assert.NotNull(await CheckAsync("*.other.test"));
    }

    [Fact]
    public async Task A_pod_of_the_Service_is_accepted_despite_a_stale_reverse_lookup()
    {
        _dns.Names = ["web-0.web.shop.svc.cluster.local"];
        _dns.Resolved = ["store-peers.shop.svc.cluster.local", "kv.test"];

        Assert.Null(await CheckAsync(OfService));
        Assert.NotNull(await CheckAsync("*.kv.test")); // elsewhere, a domain does not list its hosts
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_new_pod_gets_a_short_time_to_appear_in_its_Service(bool appears)
    {
        Task<string?> check = CheckAsync(OfService);
        await _time.WaitForTimerAsync(TimeSpan.Zero, AddressCheck.PublishingMax);

        _dns.Resolved = [appears ? "store-peers.shop.svc.cluster.local" : "store-peers.copy.svc.cluster.local"];
        _time.Advance(AddressCheck.PublishingMax);

        Assert.Equal(appears, await check.WaitAsync(Eventually.Deadline) is null);
    }

    [Fact]
    public async Task All_names_in_the_hosts_file_are_found()
    {
        using var folder = new TempDirectory();
        await File.WriteAllTextAsync(
            folder["hosts"], "# 127.0.0.1 x\n127.0.0.1\ta a.kv.test. # y\n127.0.0.2 z\n\n127.0.0.1 b\n");

        IAsyncEnumerable<string> names =
            new SystemResolver(folder["hosts"]).NamesOfAsync(IPAddress.Loopback, CancellationToken.None);

        Assert.Equal(["a", "a.kv.test", "b"], await names.Take(3).ToListAsync());
    }

    [Theory]
    [InlineData("10.1.0.7", "7.0.1.10.in-addr.arpa.")]
    [InlineData("2001:db8::1a", "a.1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa.")]
    public void PTR_records_are_looked_up_under_the_reversed_address(string address, string name) =>
        Assert.Equal(name, SystemResolver.ReverseNameOf(IPAddress.Parse(address)));

    private Task<string?> CheckAsync(string host) => new AddressCheck(_dns, _time).FindFaultAsync(
        Authority.Issue("m1", new() { Hosts = [host] }).Certificate, new IPEndPoint(Pod, 1), CancellationToken.None);

    private sealed class FixedResolver : INameResolver
    {
        /// <summary>The result of every reverse lookup.</summary>
        public string[] Names { get; set; } = [];

        /// <summary>The names that resolve to the pod.</summary>
        public string[] Resolved { get; set; } = [];

        public Task<IPAddress[]> AddressesOfAsync(string name, CancellationToken cancellationToken) =>
            Task.FromResult<IPAddress[]>(Resolved.Contains(name) ? [Pod] : []);

        public IAsyncEnumerable<string> NamesOfAsync(IPAddress address, CancellationToken cancellationToken) =>
            Names.ToAsyncEnumerable();
    }
}
