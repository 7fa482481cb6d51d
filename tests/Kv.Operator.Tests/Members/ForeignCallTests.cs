using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Members;

/// <summary>Tests the error messages for an external etcd that does not respond.</summary>
[Quick]
public sealed class ForeignCallTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    private static readonly IssuedCertificate Authority =
        IssuedCertificate.MakeAuthority("authority of etcd", Now, TimeSpan.FromDays(1));

    private static readonly IssuedCertificate Leaf = Authority.Issue(
        "etcd", ["etcd.site"], Now, TimeSpan.FromDays(1), RandomNumberGenerator.GetBytes(16));

    /// <summary>In TLS 1.3 the server checks the client certificate after the client considers the handshake complete,
    /// and its alert is often lost.</summary>
    [Fact]
    public async Task A_disconnect_after_the_handshake_suggests_an_untrusted_client_certificate()
    {
        using var listener = new TcpListener(IPAddress.Parse("127.91.7.2"), port: 0);
        listener.Start();
        using var over = new CancellationTokenSource(WaitTimeout);
        Task serving = ServeAsync(listener, over.Token);

        MemberCallException fault = await AskAsync(((IPEndPoint)listener.LocalEndpoint).Port);

        Assert.True(fault.IsUntrusted, fault.ToString());
        Assert.Contains("may not trust the operator's client certificate", fault.Message, StringComparison.Ordinal);
        await over.CancelAsync();
        await serving;
    }

    [Fact]
    public async Task An_unreachable_member_is_not_reported_as_a_trust_failure()
    {
        using var listener = new TcpListener(IPAddress.Parse("127.91.7.2"), port: 0);
        listener.Start();
        int port = ((IPEndPoint)listener.LocalEndpoint).Port;
        listener.Stop();

        MemberCallException fault = await AskAsync(port);

        Assert.False(fault.IsUntrusted, fault.ToString());
    }

    private static async Task<MemberCallException> AskAsync(int port)
    {
        using MemberChannels channels = TestMembers.Channels();
        var endpoint = new MemberEndpoint("old-0", new Uri($"https://127.91.7.2:{port}"), "etcd.site")
        {
            Trust = new TlsCredentials(Authority.Certificate, Leaf.Certificate, Leaf.Key),
        };
        return await Assert.ThrowsAsync<MemberCallException>(() =>
            TestMembers.Client(channels).AskForeignAsync(endpoint, CancellationToken.None));
    }

    // Completes each TLS handshake, then closes the connection without an alert.
    private static async Task ServeAsync(TcpListener listener, CancellationToken cancellationToken)
    {
        using var certificate = X509Certificate2.CreateFromPem(Leaf.Certificate, Leaf.Key);
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificate = certificate,
            ClientCertificateRequired = true,
            RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null,
            ApplicationProtocols = [SslApplicationProtocol.Http2],
        };
        try
        {
            while (true)
            {
                using TcpClient accepted = await listener.AcceptTcpClientAsync(cancellationToken);
                await using var stream = new SslStream(accepted.GetStream());
                await stream.AuthenticateAsServerAsync(options, cancellationToken);
            }
        }
        catch (OperationCanceledException)
        {
            // Expected at shutdown.
        }
    }
}
