using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Kv.Backup;
using Kv.Client;
using Kv.Client.Tls;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Peers.Outbound;
using Kv.Testing.Certificates;
using static Kv.Testing.Certificates.DraftExtension;

namespace Kv.Node.Tests.Tls;

/// <summary>Tests which certificates a program sends, and that it downloads none that the other side leaves out.
/// </summary>
public sealed class SentCertificatesTests
{
    private static readonly CertificateDraft OldRoot = CertificateDraft.Root("old", DraftKey.P256());
    private static readonly CertificateDraft NewRoot = CertificateDraft.Root("new", DraftKey.P256());
    private static readonly CertificateDraft CrossSigned = OldRoot.Issue(NewRoot.Name, NewRoot.Key).AsAuthority();
    private static readonly CertificateDraft Issuing = NewRoot.Issue("issuing", DraftKey.P256()).AsAuthority();
    private static readonly CertificateDraft Leaf =
        Issuing.Issue("leaf", DraftKey.P256()).With(SubjectNames("IP:127.0.0.1"));

    // k3s writes this order when it rotates a CA.
    private static readonly CertificateDraft[] Rotated = [Leaf, Issuing, NewRoot, CrossSigned, OldRoot];

    private static string KeyPem => PemEncoding.WriteString("PRIVATE KEY", Leaf.Key.PrivateKey);

    [Fact]
    public async Task A_member_sends_its_file_as_it_is_written()
    {
        CertificateDraft[] file = [Leaf, OldRoot, CrossSigned, Issuing, NewRoot, Issuing];
        await using SecuredServer server = await StartAsync(file);

        Assert.Equal(file.Select(each => $"CN={each.Name} CN={each.IssuerName}"), await ReceivedAsync(server));
    }

    [Fact]
    public async Task An_unneeded_certificate_that_would_fail_each_handshake_is_left_out()
    {
        var shortKey = CertificateDraft.Root("short", DraftKey.Rsa(1024));
        CertificateDraft malformed = OldRoot.With(SubjectKeyId([1]) with { IsCritical = true });
        CertificateDraft brokenHash = OldRoot.Issue("other", NewRoot.Key) with { Signing = Signing.Sha1 };
        await using SecuredServer server = await StartAsync([Leaf, shortKey, brokenHash, Issuing, malformed]);

        Assert.Equal(["CN=leaf CN=issuing", "CN=issuing CN=new"], await ReceivedAsync(server));
    }

    [Fact]
    public void A_file_that_is_too_large_for_a_handshake_is_reduced_to_its_chain()
    {
        IEnumerable<CertificateDraft> bundle = Enumerable.Repeat(OldRoot, 500);

        SslStreamCertificateContext context = CertificateContexts.FromPem(PemOf([Leaf, .. bundle, Issuing]), KeyPem);

        Assert.Equal("CN=issuing", Assert.Single(context.IntermediateCertificates).Subject);
    }

    [Fact]
    public async Task Peers_and_tools_that_trust_only_the_old_root_accept_each_other_after_a_rotation()
    {
        await using SecuredServer server =
            await StartAsync(Rotated, "--peer-client-cert-auth", "--peer-trusted-ca-file", "ca.crt");
        using ClientChannel channel = server.Notes.Channel(
            ChannelTls.CreateOptions(OldRoot.ToPem(), new KeyCertificatePair(PemOf(Rotated), KeyPem)));
        using var peer = new HttpClient(PeerHttp.CreateSockets(Eventually.Deadline, server.Tls.CallPeer));

        Assert.Equal("a", (await new Notes.NotesClient(channel).EchoAsync(new Note { Text = "a" })).Text);
        Assert.Equal("welcome", await peer.GetStringAsync(server.Notes.Address));
    }

    /// <summary>The check runs inside OpenSSL's handshake. If a failed signature check stayed in OpenSSL's error queue,
    /// it would end a handshake that waits for its next message.</summary>
    [Theory]
    [InlineData("RSA")]
    [InlineData("ECDSA")]
    public async Task A_CA_with_the_right_name_and_another_key_does_not_end_a_slow_handshake(string keyType)
    {
        DraftKey NewKey() => keyType == "RSA" ? DraftKey.Rsa(2048) : DraftKey.P256();
        CertificateDraft right = OldRoot.Issue("issuing", NewKey()).AsAuthority();
        CertificateDraft wrong = OldRoot.Issue("issuing", NewKey()).AsAuthority();
        await using SecuredServer server = await StartAsync(
            [Leaf with { Signer = right.Key }, wrong, right], "--peer-trusted-ca-file", "ca.crt");
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, server.Notes.Port);
        await using var stream = new SslStream(new TricklingStream(socket));

        await stream.AuthenticateAsClientAsync(await server.Tls.PeerCalls!.OptionsForAsync("127.0.0.1"));

        Assert.True(stream.IsAuthenticated);
    }

    [Theory]
    [InlineData("peer")]
    [InlineData("tool")]
    [InlineData("tool with a bundle")]
    public async Task A_URL_in_a_certificate_is_not_fetched(string caller)
    {
        using var named = new TcpListener(IPAddress.Loopback, port: 0);
        named.Start();
        string url = $"http://{named.LocalEndpoint}/";
        CertificateDraft leaf = Leaf.With(IssuerUrl(url)).With(RevocationListUrl(url));

        // Without a CA file, the member trusts the system's CAs.
        await using SecuredServer server = await StartAsync([leaf], "--peer-skip-client-san-verification");
        using var http = new HttpClient(caller switch
        {
            "peer" => PeerHttp.CreateSockets(Eventually.Deadline, server.Tls.CallPeer),
            _ => ChannelTls.CreateOptions(caller == "tool" ? null : OldRoot.ToPem(), own: null).HttpHandler!,
        });

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => http.GetStringAsync(server.Notes.Address));

        Assert.Contains("certificate", refusal.ToString());
        Assert.False(named.Pending());
    }

    /// <summary>Some stores omit their intermediate CA, and backups to them must keep working.</summary>
    [Fact]
    public async Task A_backup_command_asks_for_an_issuer_that_its_store_does_not_send()
    {
        using var named = new TcpListener(IPAddress.Loopback, port: 0);
        named.Start();
        await using SecuredServer server = await StartAsync([Leaf.With(IssuerUrl($"http://{named.LocalEndpoint}/"))]);
        using HttpClient http = StoreClient(OldRoot);

        Task<string> request = http.GetStringAsync(server.Notes.Address);
        (await named.AcceptTcpClientAsync().WaitAsync(Eventually.Deadline)).Dispose();
        named.Stop();

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => request);
        Assert.Contains("signed by unknown authority", refusal.Message);
    }

    [Fact]
    public async Task A_backup_command_accepts_a_CA_that_only_the_platform_understands()
    {
        CertificateDraft root = NewRoot.With(NameConstraints([], ["dirName:other"]) with { IsCritical = true });
        Assert.NotNull(TrustAnchors.FromPem(root.ToPem())
            .Verify(new PresentedChain([Leaf.Load(), Issuing.Load()], []), new(CertificateUse.Serving)).Fault);
        await using SecuredServer server = await StartAsync([Leaf, Issuing]);
        using HttpClient http = StoreClient(root);

        Assert.Equal("welcome", await http.GetStringAsync(server.Notes.Address));
    }

    private static HttpClient StoreClient(CertificateDraft root) =>
        new StoreConnections(new() { Variables = _ => root.ToPem() }, "CA").Create();

    private static string PemOf(IEnumerable<CertificateDraft> file) => string.Concat(file.Select(each => each.ToPem()));

    private static Task<SecuredServer> StartAsync(CertificateDraft[] file, params string[] flags) =>
        SecuredServer.StartAsync(
            flags,
            server =>
            {
                File.WriteAllText(server["ca.crt"], OldRoot.ToPem());
                File.WriteAllText(server["server.crt"], PemOf(file));
                File.WriteAllText(server["server.key"], KeyPem);
            },
            ClientTlsTests.Welcomes);

    private static async Task<string[]> ReceivedAsync(SecuredServer server)
    {
        X509Certificate2[] received = [];
        await using SslStream stream = await server.ConnectAsync(options =>
        {
            options.AllowTlsResume = false;
            options.RemoteCertificateValidationCallback = (_, leaf, chain, _) =>
            {
                received = [(X509Certificate2)leaf!, .. chain!.ChainPolicy.ExtraStore];
                return received.Length > 0;
            };
        });
        return [.. received.Select(each => $"{each.Subject} {each.Issuer}")];
    }

    private sealed class TricklingStream(Socket socket) : NetworkStream(socket)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(1, buffer.Length)], cancellationToken);
    }
}
