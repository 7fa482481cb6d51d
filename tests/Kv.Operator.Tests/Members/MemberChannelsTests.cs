using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcdserverpb;
using Grpc.Core;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Members;

[Quick]
public sealed class MemberChannelsTests
{
    private const string Host = "demo-0.demo-peers.space.svc.cluster.local";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Pods are called by IP address, but their certificates contain DNS names.</summary>
    [Fact]
    public async Task A_member_is_dialed_by_address_with_its_host_name_as_SNI()
    {
        (string? asked, bool hasShown) = await GreetAsync("*.demo-peers.space.svc.cluster.local");

        Assert.Equal(Host, asked);
        Assert.True(hasShown);
    }

    [Fact]
    public async Task A_certificate_for_another_name_is_refused()
    {
        Exception? fault = await Record.ExceptionAsync(() => GreetAsync("*.other-peers.space.svc.cluster.local"));

        // The server sees either a failed handshake or a connection that closes after it.
        Assert.True(fault is IOException or AuthenticationException, fault?.ToString());
    }

    /// <summary>A team chooses its members' certificates, and must not make the operator call a URL.</summary>
    [Fact]
    public async Task The_issuer_that_a_certificate_names_is_not_downloaded()
    {
        using var issuerSite = new TcpListener(IPAddress.Parse("127.91.7.1"), port: 0);
        issuerSite.Start();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={Host}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509AuthorityInformationAccessExtension(null, [$"http://{issuerSite.LocalEndpoint}/ca.crt"]));
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 shown = request.Create(
            new("CN=other"), X509SignatureGenerator.CreateForECDsa(key), now, now.AddDays(1), [1]);

        Exception? refusal = await Record.ExceptionAsync(() =>
            GreetAsync(Host, new IssuedCertificate(shown.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem())));

        Assert.True(refusal is IOException or AuthenticationException, refusal?.ToString());
        Assert.False(issuerSite.Pending());
    }

    [Theory]
    [InlineData(7, false)]
    [InlineData(300, true)]
    public void A_channel_lasts_between_polls_only_if_a_call_may_still_run(int limitSeconds, bool lasts)
    {
        var clock = new ManualTime();
        using var channels = new MemberChannels(clock);
        var member = new MemberEndpoint("demo-0", new Uri("http://127.91.7.1:1"), Host);
        CallInvoker first = channels.For(member, TimeSpan.FromSeconds(limitSeconds));
        clock.Advance(TimeSpan.FromSeconds(10));
        Assert.Same(first, channels.For(member, TimeSpan.FromSeconds(2)));

        clock.Advance(TimeSpan.FromMinutes(3));

        Assert.Equal(lasts, first == channels.For(member));
    }

    /// <summary>Connects a channel to a server whose certificate has the given name.</summary>
    /// <returns>The SNI host name, and whether the client sent a certificate.</returns>
    private static async Task<(string? Asked, bool HasShown)> GreetAsync(string name, IssuedCertificate? other = null)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        var authority = IssuedCertificate.MakeAuthority("authority of demo", now, TimeSpan.FromDays(1));
        IssuedCertificate leaf = authority.Issue(
            "demo", [name], now, TimeSpan.FromDays(1), RandomNumberGenerator.GetBytes(16));
        using var listener = new TcpListener(IPAddress.Parse("127.91.7.1"), port: 0);
        listener.Start();
        int port = ((IPEndPoint)listener.LocalEndpoint).Port;
        using MemberChannels channels = TestMembers.Channels();
        var endpoint = new MemberEndpoint("demo-0", new Uri($"https://127.91.7.1:{port}"), Host)
        {
            Trust = new TlsCredentials(authority.Certificate, leaf.Certificate, leaf.Key),
        };
        using var over = new CancellationTokenSource(WaitTimeout);
        using var call = new Maintenance.MaintenanceClient(channels.For(endpoint)).StatusAsync(
            new StatusRequest(), cancellationToken: over.Token);
        try
        {
            return await AcceptAsync(listener, other ?? leaf, over.Token);
        }
        catch (IOException exception)
        {
            var why = await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync.WaitAsync(WaitTimeout));

            // The server's exception lacks the cause, so add the client's.
            throw new IOException(why.Status.Detail, exception);
        }
        finally
        {
            await over.CancelAsync();
            await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync); // the server never responds
        }
    }

    private static async Task<(string? Asked, bool HasShown)> AcceptAsync(
        TcpListener listener, IssuedCertificate leaf, CancellationToken cancellationToken)
    {
        using TcpClient accepted = await listener.AcceptTcpClientAsync(cancellationToken);
        await using var stream = new SslStream(accepted.GetStream());
        using var certificate = X509Certificate2.CreateFromPem(leaf.Certificate, leaf.Key);
        await stream.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = SslStreamCertificateContext.Create(certificate, [], offline: true),
                ClientCertificateRequired = true,
                RemoteCertificateValidationCallback = (_, shown, _, _) =>
                    shown is null || shown.GetRawCertDataString() == certificate.GetRawCertDataString(),
                ApplicationProtocols = [SslApplicationProtocol.Http2],
            },
            cancellationToken);

        // The client sends the HTTP/2 preface only if it accepted the certificate.
        byte[] preface = new byte[3];
        await stream.ReadExactlyAsync(preface, cancellationToken);
        Assert.Equal("PRI"u8.ToArray(), preface);
        return (stream.TargetHostName, stream.RemoteCertificate is not null);
    }
}
