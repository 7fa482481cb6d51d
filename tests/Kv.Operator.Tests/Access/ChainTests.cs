using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Grpc.Core;
using k8s.Models;
using Kv.Client.Tls;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Metrics;
using Kv.Operator.Members;
using Kv.Operator.Tests.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

/// <summary>Tests the operator's connections to members and to the API server with intermediate CAs, and the causes
/// that it reports if a connection fails.</summary>
[Quick]
public sealed class ChainTests : IDisposable
{
    private const string Address = "127.91.7.9";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    private readonly CompanyAuthority _company = new();
    private readonly TcpListener _listener = new(IPAddress.Parse(Address), port: 0);
    private readonly CancellationTokenSource _over = new(3 * WaitTimeout);
    private readonly MemberChannels _channels = TestMembers.Channels();
    private readonly Uri _url;

    public ChainTests()
    {
        _listener.Start();
        _url = new Uri($"https://{_listener.LocalEndpoint}/");
    }

    public static TheoryData<string> Layouts => [.. CompanyAuthority.CompleteLayouts];

    public void Dispose()
    {
        _over.Cancel();
        _over.Dispose();
        _channels.Dispose();
        _listener.Dispose();
    }

    [Theory]
    [MemberData(nameof(Layouts))]
    public async Task A_member_and_the_operator_trust_each_other(string layout)
    {
        _ = ServeAsync(Issue(layout));

        Assert.Equal("3.5.0", await _channels.ClusterVersionAsync(EndpointOf(Issue(layout)), WaitTimeout, _over.Token));
    }

    [Theory]
    [MemberData(nameof(Layouts))]
    public async Task The_API_server_and_the_operator_trust_each_other(string layout)
    {
        _ = ServeAsync(Issue(layout));

        Assert.NotNull(await AskApiServerAsync(Issue(layout)));
    }

    [Theory]
    [InlineData("R|L", false)]
    [InlineData("R|LI", false)]
    [InlineData("I|L", true)] // the other company's CAs have the same names
    [InlineData("I|LIUR", true)]
    [InlineData("R|LIU", true)]
    public async Task A_server_without_a_chain_to_the_bundle_is_rejected(string layout, bool isOfOtherCompany)
    {
        _ = ServeAsync(Issue(layout, isOfOtherCompany ? new CompanyAuthority() : _company));

        await Assert.ThrowsAsync<HttpRequestException>(() => AskApiServerAsync(Issue(layout)));
        ConnectionFailure failure = await FailureOfAsync(Issue(layout));
        Assert.Equal(ConnectionFailure.TlsError, failure.Reason);
        Assert.Contains("signed by unknown authority", failure.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, -0.5)]
    public async Task An_anchor_must_be_a_CA_and_must_not_have_expired(bool isAuthority, double daysLeft)
    {
        var options = new TestCertificateOptions { IsAuthority = isAuthority, End = TimeSpan.FromDays(daysLeft) };
        var anchor = new TestAuthority("anchor", options, new TestAuthority("root"));
        TestCertificate leaf = anchor.Issue("leaf", new() { Hosts = [Address] });
        var trust = new TlsCredentials(anchor.Pem, leaf.ChainPem, leaf.KeyPem);
        _ = ServeAsync(trust, checksClient: false);

        await Assert.ThrowsAsync<HttpRequestException>(() => AskApiServerAsync(trust));
        Assert.Equal(ConnectionFailure.TlsError, (await FailureOfAsync(trust)).Reason);
    }

    [Fact]
    public async Task A_member_that_rejects_the_operator_is_reported()
    {
        _ = ServeAsync(Issue("R|LIU"));

        ConnectionFailure failure = await FailureOfAsync(Issue("R|L"));

        Assert.Equal(ConnectionFailure.ConnectionClosed, failure.Reason);
        Assert.Contains("may not trust the operator's TLS certificate", failure.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_timeout_a_closed_port_and_an_unknown_name_have_different_reasons()
    {
        TlsCredentials trust = Issue("I|L");
        var unknown = new HttpRequestException("", new SocketException((int)SocketError.HostNotFound));
        var realTime = new GrpcMemberClient(_channels, TimeProvider.System);

        Assert.Equal(ConnectionFailure.Timeout, (await FailureOfAsync(trust, realTime)).Reason);
        _listener.Stop();
        Assert.Equal(ConnectionFailure.ConnectionRefused, (await FailureOfAsync(Issue("I|L"))).Reason);
        var failure = new RpcException(new Status(StatusCode.Unavailable, "", unknown));
        Assert.Equal(ConnectionFailure.DnsError, ConnectionFailure.Of(EndpointOf(trust), failure)!.Reason);
    }

    private TlsCredentials Issue(string layout, CompanyAuthority? company = null)
    {
        (string authorities, string certificate, string key) = (company ?? _company).Issue(layout, Address);
        return new TlsCredentials(authorities, certificate, key);
    }

    private MemberEndpoint EndpointOf(TlsCredentials trust) => new("demo-0", _url, Address) { Trust = trust };

    private async Task<ConnectionFailure> FailureOfAsync(TlsCredentials trust, GrpcMemberClient? client = null)
    {
        ConnectionFailure? failure = null;
        client ??= TestMembers.Client(_channels);
        Assert.Null(await client.AskAsync(EndpointOf(trust), cause => failure = cause, _over.Token));
        Assert.NotNull(failure);
        return failure;
    }

    private async Task<V1Namespace?> AskApiServerAsync(TlsCredentials trust)
    {
        var config = new KubernetesClientConfiguration
        {
            Host = _url,
            Authorities = TrustRoots.OfPem(Encoding.ASCII.GetBytes(trust.Authorities)),
            Credential = RenewedCredential.OfFiles(
                _ => Task.FromResult(new k8s.KubernetesClientConfiguration
                {
                    ClientCertificateData = Convert.ToBase64String(Encoding.ASCII.GetBytes(trust.Certificate)),
                    ClientCertificateKeyData = Convert.ToBase64String(Encoding.ASCII.GetBytes(trust.Key)),
                }),
                TimeProvider.System),
        };
        using var metrics = new RuntimeMetrics();
        using var client = new KubernetesApiClient(config, metrics);
        return await client.GetAsync<V1Namespace>("n");
    }

    // Checks clients as a member does. Its one response fits the requests of both clients.
    private async Task ServeAsync(TlsCredentials trust, bool checksClient = true)
    {
        const string Body = """{"etcdcluster":"3.5.0","kind":"Namespace","metadata":{"name":"n"}}""";
        CancellationToken cancellationToken = _over.Token;
        var anchors = TrustAnchors.FromPem(trust.Authorities);
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(trust.Certificate);
        var identity = SslStreamCertificateContext.Create(
            X509Certificate2.CreateFromPem(trust.Certificate, trust.Key), chain, offline: true);
        while (!cancellationToken.IsCancellationRequested)
        {
            using TcpClient accepted = await _listener.AcceptTcpClientAsync(cancellationToken);
            await using var stream = new SslStream(accepted.GetStream());
            var options = new SslServerAuthenticationOptions
            {
                ServerCertificateContext = identity,
                ClientCertificateRequired = true,
                AllowTlsResume = false,
                ApplicationProtocols = [SslApplicationProtocol.Http11, SslApplicationProtocol.Http2],
                CertificateChainPolicy = ChainPolicies.TrustingNothing(),
                RemoteCertificateValidationCallback = (_, shown, built, _) => !checksClient ||
                    (shown is X509Certificate2 leaf && anchors.FindFault(leaf, built!, CertificateUse.Calling) is null),
            };
            try
            {
                await stream.AuthenticateAsServerAsync(options, cancellationToken);
                await stream.ReadAtLeastAsync(new byte[4096], 1, throwOnEndOfStream: true, cancellationToken);
                string head = $"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {Body.Length}\r\n\r\n";
                await stream.WriteAsync(Encoding.ASCII.GetBytes(head + Body), cancellationToken);
            }
            catch (Exception exception) when (exception is AuthenticationException or IOException)
            {
                // One side rejected the other.
            }
        }
    }
}
