using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Kv.Server.Tls;
using Kv.Testing;

namespace Kv.Node.Tests.Tls;

/// <summary>Tests that connections share OpenSSL's context without sharing what was checked or sent before.</summary>
public sealed class ResumptionTests
{
    // Less than any certificate, and more than signatures vary.
    private const int CertificateBytes = 150;

    [Theory]
    [InlineData(SslProtocols.Tls12)]
    [InlineData(SslProtocols.Tls13)]
    public async Task A_port_that_checks_clients_resumes_no_session_of_any_port(SslProtocols version)
    {
        await using SecuredServer strict = await SecuredServer.StartAsync(SecuredServer.DemandsClients);
        await using SecuredServer open = await SecuredServer.StartAsync(prepare: self =>
        {
            File.Copy(strict["server.crt"], self["server.crt"], overwrite: true);
            File.Copy(strict["server.key"], self["server.key"], overwrite: true);
        });
        TestCertificate client = strict.Authority.Issue("client");
        int full = await MeasureAsync(strict, client, version) - CertificateBytes;
        Assert.True(await Task.Run(FullHandshakes.TryRequire), "The context is not shared.");

        for (int again = 0; again < 3; again++)
            Assert.True(await MeasureAsync(strict, client, version) > full);

        int first = await MeasureAsync(open, client, version);
        Assert.True(await MeasureAsync(open, client, version) < first - CertificateBytes, "The client never resumes.");
        Assert.True(await MeasureAsync(strict, client, version) > full);
    }

    [Fact]
    public async Task A_new_chain_for_the_same_certificate_is_sent()
    {
        await using SecuredServer server = await SecuredServer.StartAsync(SecuredServer.DemandsClients);
        TestCertificate client = server.Authority.Issue("client");
        TestCertificate own = new TestAuthority("middle", server.Authority).Issue("server", SecuredServer.ForLoopback);
        (own with { ChainPem = own.Certificate.ExportCertificatePem() })
            .WriteTo(server["server.crt"], server["server.key"]);
        server.LetTimePass();
        await MeasureAsync(server, client);
        int alone = await MeasureAsync(server, client);

        own.WriteTo(server["server.crt"], server["server.key"]);
        server.LetTimePass();

        Assert.True(await MeasureAsync(server, client) > alone + CertificateBytes);
    }

    // Returns the bytes that the server sends in a handshake. A resumed one has no certificates.
    private static async Task<int> MeasureAsync(
        SecuredServer server, TestCertificate client, SslProtocols version = SslProtocols.None)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, server.Notes.Port);
        var counted = new CountedStream(socket);
        await using var tls = new SslStream(counted);
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            EnabledSslProtocols = version,
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            ClientCertificateContext = SslStreamCertificateContext.Create(client.Certificate, null, offline: true),
            RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null,
        });
        int bytes = counted.ReadBytes;
        await tls.ReadExactlyAsync(new byte[1]); // tickets come before the server's settings
        await tls.ShutdownAsync();
        return bytes;
    }

    private sealed class CountedStream(Socket socket) : NetworkStream(socket)
    {
        public int ReadBytes { get; private set; }

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            int count = await base.ReadAsync(buffer, cancellationToken);
            ReadBytes += count;
            return count;
        }
    }
}
