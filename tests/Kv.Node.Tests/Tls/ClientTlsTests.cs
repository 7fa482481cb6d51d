using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Grpc.Core;
using Kv.Client;
using Kv.Grpc;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Peers.Outbound;
using Kv.Server.Tls;
using Kv.Testing;

namespace Kv.Node.Tests.Tls;

/// <summary>Tests how nodes and clients verify a server's certificate.</summary>
public sealed class ClientTlsTests
{
    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    private static readonly string[] Peers =
        ["--peer-client-cert-auth", "--peer-trusted-ca-file", "ca.crt", "--peer-skip-client-san-verification"];

    internal static readonly GrpcServerOptions Welcomes = new()
    {
        PlainHttp = call => call.WriteAsync(200, "text/plain", "welcome"),
    };

    [Fact]
    public async Task A_channel_trusts_its_authority_and_no_other()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        using ClientChannel channel = server.Channel(authority: new TestAuthority());

        var refused = await Assert.ThrowsAsync<RpcException>(async () =>
            await new Notes.NotesClient(channel).EchoAsync(new Note()));
        Assert.Equal(StatusCode.Unavailable, refused.StatusCode);
    }

    [Fact]
    public async Task A_channel_verifies_the_server_host_name()
    {
        await using SecuredServer server = await SecuredServer.StartAsync(prepare: self =>
            self.Authority.Issue("127.0.0.1", new() { Hosts = ["127.0.0.2"] })
                .WriteTo(self["server.crt"], self["server.key"]));

        await Assert.ThrowsAsync<RpcException>(() => server.EchoAsync("hello"));
    }

    [Fact]
    public async Task Peers_complete_a_TLS_1_3_handshake()
    {
        await using SecuredServer server = await SecuredServer.StartAsync(Peers);

        Assert.Equal(SslProtocols.Tls13, await HandshakeAsync(server, server.Tls.PeerCalls!));
    }

    [Fact]
    public async Task A_member_presents_its_peer_client_certificate_with_the_full_chain()
    {
        string[] flags =
        [
            .. Peers, "--peer-client-cert-file", "calling.crt", "--peer-client-key-file", "calling.key",
            "--peer-cert-allowed-cn", "caller,server",
        ];
        await using SecuredServer server = await SecuredServer.StartAsync(flags, self =>
            new TestAuthority("inter", self.Authority).Issue("caller", SecuredServer.ForLoopback)
                .WriteTo(self["calling.crt"], self["calling.key"]));

        await HandshakeAsync(server, server.Tls.PeerCalls!);
    }

    [Fact]
    public async Task A_member_rejects_an_untrusted_or_misnamed_peer_certificate()
    {
        await using SecuredServer caller = await SecuredServer.StartAsync(Peers);
        await using SecuredServer stranger = await SecuredServer.StartAsync(["--peer-client-cert-auth", .. Peers[1..]]);

        Assert.Contains("x509: certificate signed by unknown authority", await RefusalAsync(stranger, "127.0.0.1"));
        Assert.Contains("not valid for m2.example.com", await RefusalAsync(caller, "m2.example.com"));

        async Task<string> RefusalAsync(SecuredServer server, string host)
        {
            using var http = new HttpClient(
                PeerHttp.CreateSockets(WaitTimeout, _ => caller.Tls.PeerCalls!.OptionsForAsync(host)));
            Task<string> call = http.GetStringAsync(server.Notes.Address);
            return (await Assert.ThrowsAsync<HttpRequestException>(() => call)).Message;
        }
    }

    [Fact]
    public async Task A_tool_says_why_it_rejects_a_certificate()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        using ClientChannel channel = server.Channel(authority: new TestAuthority());

        RpcException refused = await Assert.ThrowsAsync<RpcException>(async () =>
            await new Notes.NotesClient(channel).EchoAsync(new Note()));

        Assert.Contains("x509: certificate signed by unknown authority", refused.Status.Detail);
    }

    [Fact]
    public async Task A_member_rejects_a_disallowed_or_revoked_peer_certificate()
    {
        await using SecuredServer picky = await SecuredServer.StartAsync(
            [.. Peers, "--peer-cert-allowed-cn", "somebody"]);
        await Assert.ThrowsAnyAsync<AuthenticationException>(() => HandshakeAsync(picky, picky.Tls.PeerCalls!));

        await using SecuredServer revoking = await SecuredServer.StartAsync(
            [.. Peers, "--peer-crl-file", "revoked.crl"],
            self =>
            {
                TestCertificate issued = self.Authority.Issue("server", SecuredServer.ForLoopback);
                issued.WriteTo(self["server.crt"], self["server.key"]);
                File.WriteAllBytes(self["revoked.crl"], self.Authority.Revoke(issued));
            });
        await Assert.ThrowsAnyAsync<AuthenticationException>(() => HandshakeAsync(revoking, revoking.Tls.PeerCalls!));
    }

    [Fact]
    public async Task Members_with_peer_auto_TLS_accept_each_other()
    {
        await using SecuredServer one = await SecuredServer.StartAsync(["--peer-auto-tls"]);
        await using SecuredServer two = await SecuredServer.StartAsync(["--peer-auto-tls"]);

        await HandshakeAsync(two, one.Tls.PeerCalls!);
        await HandshakeAsync(one, two.Tls.PeerCalls!);
    }

    [Fact]
    public async Task A_handler_uses_the_current_TLS_files_for_each_connection()
    {
        await using SecuredServer server =
            await SecuredServer.StartAsync([.. Peers, "--peer-cert-allowed-cn", "server,next"], options: Welcomes);
        SocketsHttpHandler sockets = PeerHttp.CreateSockets(WaitTimeout, server.Tls.CallPeer);
        sockets.PooledConnectionLifetime = TimeSpan.Zero;
        using var http = new HttpClient(sockets);
        Assert.Equal("welcome", await http.GetStringAsync(server.Notes.Address));

        // Rotate both the CA and the certificate.
        var other = new TestAuthority("other");
        other.Issue("next", SecuredServer.ForLoopback).WriteTo(server["server.crt"], server["server.key"]);
        File.WriteAllText(server["ca.crt"], other.Pem);
        server.LetTimePass();
        Assert.Equal("welcome", await http.GetStringAsync(server.Notes.Address));

        // Rotate to a certificate whose common name is not allowed.
        other.Issue("nobody", SecuredServer.ForLoopback).WriteTo(server["server.crt"], server["server.key"]);
        server.LetTimePass();
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetStringAsync(server.Notes.Address));
    }

    /// <summary>Connects and reads one byte, because a TLS 1.3 client learns only on its first read that it was
    /// rejected.</summary>
    private static async Task<SslProtocols> HandshakeAsync(SecuredServer server, ClientTls calls)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, server.Notes.Port);
        await using var stream = new SslStream(client.GetStream());
        await stream.AuthenticateAsClientAsync(await calls.OptionsForAsync("127.0.0.1"));
        await stream.WriteAsync("GET / HTTP/1.1\r\nHost: a\r\n\r\n"u8.ToArray());
        byte[] first = new byte[4];
        await stream.ReadExactlyAsync(first).AsTask().WaitAsync(WaitTimeout);
        Assert.Equal("HTTP"u8.ToArray(), first);
        return stream.SslProtocol;
    }
}
