using System.Net;
using Grpc.Core;
using Kv.Client;
using Kv.Client.Tls;
using Kv.Grpc;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Peers.Outbound;
using Kv.Server.Tls;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Node.Tests.Tls;

/// <summary>Tests which changes of the TLS files close connections that are already open.</summary>
public sealed class OpenConnectionTests
{
    private const string Closing = "no longer trusted";

    private static readonly string[] Peers =
        ["--peer-client-cert-auth", "--peer-trusted-ca-file", "ca.crt", "--peer-skip-client-san-verification"];

    private static readonly GrpcServerOptions Endless = new()
    {
        PlainHttp = async call =>
        {
            await call.ResponseBody.FlushAsync(call.CancellationToken);
            await new TaskCompletionSource().Task.WaitAsync(call.CancellationToken);
        },
    };

    // It has the name of the server's own CA, as a renewed CA does.
    private readonly TestAuthority _old = new();

    [Theory]
    [InlineData("removed")]
    [InlineData("revoked")]
    [InlineData("issuer revoked")]
    public async Task Only_the_connection_that_lost_its_trust_ends(string change)
    {
        await using SecuredServer server = await StartAsync();
        var issuer = new TestAuthority("issuer", _old);
        TestCertificate leaked = issuer.Issue("leaked");
        using Talker lost = await Talker.OpenAsync(server, leaked);
        using Talker kept = await Talker.OpenAsync(server, new TestAuthority("sub", server.Authority).Issue("kept"));

        if (change == "removed")
        {
            File.WriteAllText(server["ca.crt"], server.Authority.Pem);
            File.WriteAllText(server["revoked.crl"], "a broken file must not delay the other one");
        }
        else
        {
            byte[] list =
                change == "revoked" ? issuer.Revoke(leaked) : _old.Revoke(new TestCertificate(issuer.Certificate, ""));
            File.WriteAllBytes(server["revoked.crl"], list);
        }

        Pass(server, seconds: 7);
        await Assert.ThrowsAsync<RpcException>(lost.ReadAsync);
        await kept.EchoAsync();
        Assert.Equal(1, CountClosed(server));
    }

    [Fact]
    public async Task A_drain_ends_only_the_older_connections_of_its_CA_and_their_client_may_return()
    {
        await using SecuredServer server = await StartAsync();
        TrustedConnections connections = server.Tls.ClientConnections!;
        HashSet<string> old = [Thumbprints.Of(_old.Certificate)];
        TestCertificate alice = new TestAuthority("issuer", _old).Issue("alice");
        using Talker other = await Talker.OpenAsync(server, server.Authority.Issue("other"));
        Assert.Empty(connections.Users.Recent(old, 5));
        using Talker drained = await Talker.OpenAsync(server, alice);
        Pass(server, seconds: 5);
        using Talker young = await Talker.OpenAsync(server, alice);

        connections.Drain(old, olderThan: TimeSpan.FromSeconds(5));
        Pass(server, seconds: 10);
        await drained.EchoAsync();
        Pass(server, seconds: 2);

        await Assert.ThrowsAsync<RpcException>(drained.ReadAsync);
        await young.EchoAsync();
        await other.EchoAsync();
        Assert.Equal("again", await server.EchoAsync("again", alice));
        Assert.Equal([(IPAddress.Loopback, TimeSpan.Zero)], connections.Users.Recent(old, 5));
    }

    [Fact]
    public async Task A_client_of_a_CA_is_remembered_after_its_connection_whatever_the_other_CAs_have()
    {
        var time = new ManualTime();
        var files = new TlsSnapshot(null, null, TrustAnchors.FromPem(_old.Pem), null);
        var connections = new TrustedConnections(() => Task.FromResult(files), time, NullLogger.Instance);
        var alice = new PresentedChain([_old.Issue("alice").Certificate], []);
        ChainVerdict verdict = files.Trust.Verify(alice, new VerifyOptions(CertificateUse.Calling));
        var shown = ShownChain.OfRemote(alice, verdict.Path, CertificateUse.Calling);
        var stream = new RevocableTlsStream(new MemoryStream(), new IPEndPoint(7, 1), leaveOpen: false);
        connections.Add(stream, shown, ConnectionKind.FromClient, files);

        await stream.DisposeAsync();
        await stream.DisposeAsync();
        time.Advance(TimeSpan.FromSeconds(9));
        for (int number = 0; number < 2 * PortUsers.AddressesMax; number++)
            connections.Users.Enter("another CA", new IPEndPoint(number, 1))();

        Assert.Equal(
            [(new IPAddress(7), TimeSpan.FromSeconds(9))],
            connections.Users.Recent(new HashSet<string> { Thumbprints.Of(_old.Certificate) }, 5));
        Assert.Equal(TimeSpan.FromSeconds(9), connections.Users.Recorded);
    }

    [Fact]
    public async Task A_half_written_file_closes_nothing()
    {
        await using SecuredServer server = await StartAsync();
        using Talker talker = await Talker.OpenAsync(server, _old.Issue("alice"));
        string whole = File.ReadAllText(server["ca.crt"]);
        int first = server.Authority.Pem.Length;
        foreach (int length in (int[])[0, 100, first, first + 3, first + 20, first + 100, whole.Length - 9])
        {
            // A file that ends after a certificate looks whole, so only a short pause there is harmless.
            File.WriteAllText(server["ca.crt"], whole[..length]);
            Pass(server, seconds: length == first ? 4 : 10);
        }

        File.Delete(server["ca.crt"]);
        Pass(server, seconds: 10);
        File.WriteAllText(server["ca.crt"], whole);
        Pass(server, seconds: 10);

        await talker.EchoAsync();
        Assert.Equal(0, CountClosed(server));
    }

    [Fact]
    public async Task A_connection_whose_certificate_has_expired_stays_open_until_its_CA_is_removed()
    {
        await using SecuredServer server = await StartAsync();
        var files = new TlsSnapshot(null, null, TrustAnchors.FromPem(_old.Pem), null);
        var connections = new TrustedConnections(() => Task.FromResult(files), server.Time, server.Log);
        List<CloseStep> steps = [];
        await using var stream = new RevocableTlsStream(new MemoryStream(), remote: null, leaveOpen: false);
        stream.OnClosing = steps.Add;
        var expired = new PresentedChain([_old.Issue("alice", new() { End = TimeSpan.FromHours(-1) }).Certificate], []);
        var shown = ShownChain.OfRemote(expired, expired.Sent, CertificateUse.Calling);
        connections.Add(stream, shown, ConnectionKind.FromClient, files);

        files = files with { Authorities = TrustAnchors.FromPem(server.Authority.Pem + _old.Pem) };
        Pass(server, seconds: 3);
        Assert.Empty(steps);

        files = files with { Authorities = TrustAnchors.FromPem(server.Authority.Pem) };
        Pass(server, seconds: 3);
        await stream.DisposeAsync();
        Pass(server, seconds: 3);
        Assert.Equal([CloseStep.Drain, CloseStep.HangUp, CloseStep.Abort], steps);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_stream_between_peers_ends_when_either_side_drops_the_CA(bool isDialer)
    {
        await using SecuredServer serving = await SecuredServer.StartAsync(Peers, UseOldAuthority, Endless);
        await using SecuredServer dialing = await SecuredServer.StartAsync(Peers, UseOldAuthority);
        using var http = new HttpClient(PeerHttp.CreateSockets(Eventually.Deadline, dialing.Tls.CallPeer));
        await using Stream stream = await http.GetStreamAsync(serving.Notes.Address);
        Task reading = stream.CopyToAsync(Stream.Null);

        SecuredServer changed = isDialer ? dialing : serving;
        File.WriteAllText(changed["ca.crt"], changed.Authority.Pem);
        Pass(changed, seconds: 10);
        Assert.Equal(0, CountClosed(changed)); // The bundle rejects the member's own certificate too.
        Assert.Contains("unknown authority", Assert.Single(LinesWith(changed, "CA file rejects this member's own")));

        TestCertificate renewed = changed.Authority.Issue("server", SecuredServer.ForLoopback);
        renewed.WriteTo(changed["server.crt"], changed["server.key"]);
        Pass(changed, seconds: 8);

        await Assert.ThrowsAnyAsync<IOException>(() => reading.WaitAsync(Eventually.Deadline));
        Assert.Equal(1, CountClosed(changed));
    }

    [Theory]
    [InlineData(true, "a corrected list")]
    [InlineData(false, "a corrected list")]
    [InlineData(true, "a new certificate")]
    [InlineData(false, "the removal of the CA")]
    public async Task A_list_that_revokes_the_member_itself_closes_no_stream_between_peers_until(
        bool isDialer, string change)
    {
        var otherAuthority = new TestAuthority("other");
        TestCertificate own = _old.Issue("own", SecuredServer.ForLoopback);
        TestCertificate other = otherAuthority.Issue("member", SecuredServer.ForLoopback);
        await using SecuredServer changed = await StartPeerAsync(own);
        await using SecuredServer peer = await StartPeerAsync(other);
        (SecuredServer dialing, SecuredServer serving) = isDialer ? (changed, peer) : (peer, changed);
        using var http = new HttpClient(PeerHttp.CreateSockets(Eventually.Deadline, dialing.Tls.CallPeer));
        await using Stream stream = await http.GetStreamAsync(serving.Notes.Address);
        Task reading = stream.CopyToAsync(Stream.Null);

        string revokesOther = TestAuthority.ToPem(otherAuthority.Revoke(other));
        File.WriteAllText(changed["revoked.crl"], revokesOther + TestAuthority.ToPem(_old.Revoke(own)));
        Pass(changed, seconds: 12);
        Assert.Equal(0, CountClosed(changed));
        string reason = Assert.Single(LinesWith(changed, "revocation list rejects this member's own certificate"));
        Assert.Contains($"serial {own.Certificate.SerialNumber.ToLowerInvariant()} revoked", reason);

        if (change == "a corrected list")
            File.WriteAllText(changed["revoked.crl"], revokesOther);
        else if (change == "a new certificate")
            _old.Issue("own", SecuredServer.ForLoopback).WriteTo(changed["server.crt"], changed["server.key"]);
        else
            File.WriteAllText(changed["ca.crt"], _old.Pem);
        Pass(changed, seconds: 10);
        await Assert.ThrowsAnyAsync<IOException>(() => reading.WaitAsync(Eventually.Deadline));
        Assert.Equal(1, CountClosed(changed));

        Task<SecuredServer> StartPeerAsync(TestCertificate certificate) => SecuredServer.StartAsync(
            [.. Peers, "--peer-crl-file", "revoked.crl"],
            server =>
            {
                certificate.WriteTo(server["server.crt"], server["server.key"]);
                File.WriteAllText(server["ca.crt"], _old.Pem + otherAuthority.Pem);
                File.WriteAllBytes(server["revoked.crl"], _old.Revoke());
            },
            Endless);
    }

    // The checks run on the thread that advances the clock.
    private static void Pass(SecuredServer server, int seconds)
    {
        for (int second = 0; second < seconds; second++)
            server.LetTimePass();
    }

    private static int CountClosed(SecuredServer server) => LinesWith(server, Closing).Count();

    private static IEnumerable<string> LinesWith(SecuredServer server, string text) =>
        server.Log.Lines.Where(line => line.Contains(text, StringComparison.Ordinal));

    private void UseOldAuthority(SecuredServer server)
    {
        _old.Issue("server", SecuredServer.ForLoopback).WriteTo(server["server.crt"], server["server.key"]);
        File.WriteAllText(server["ca.crt"], _old.Pem);
    }

    private Task<SecuredServer> StartAsync() => SecuredServer.StartAsync(
        [.. SecuredServer.DemandsClients, "--client-crl-file", "revoked.crl"],
        server =>
        {
            File.WriteAllText(server["ca.crt"], server.Authority.Pem + _old.Pem);
            File.WriteAllBytes(server["revoked.crl"], _old.Revoke());
        });

    /// <summary>A stream on a connection of its own.</summary>
    private sealed class Talker(ClientChannel channel) : IDisposable
    {
        private readonly AsyncDuplexStreamingCall<Note, Note> _call = new Notes.NotesClient(channel).Talk();

        public static async Task<Talker> OpenAsync(SecuredServer server, TestCertificate certificate)
        {
            var talker = new Talker(server.Channel(certificate));
            await talker.EchoAsync();
            return talker;
        }

        public async Task EchoAsync()
        {
            await _call.RequestStream.WriteAsync(new Note { Number = 1 });
            Assert.True(await ReadAsync());
        }

        public Task<bool> ReadAsync() => _call.ResponseStream.MoveNext().WaitAsync(Eventually.Deadline);

        public void Dispose()
        {
            _call.Dispose();
            channel.Dispose();
        }
    }
}
