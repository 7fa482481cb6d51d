using Grpc.Core;
using Kv.Client;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Peers.Outbound;
using Kv.Testing;

namespace Kv.Node.Tests.Tls;

/// <summary>Tests whole handshakes in which both sides use the same files, as in a cluster that shares one Secret.
/// </summary>
public sealed class ChainLayoutTests
{
    public static TheoryData<string> Layouts => [.. CompanyAuthority.CompleteLayouts];

    [Theory]
    [MemberData(nameof(Layouts))]
    public Task Intermediate_CAs_work_for_peers_and_for_the_snapshot_tool(string layout) =>
        MustConnectAsync(new CompanyAuthority().Issue(layout, "127.0.0.1"));

    [Fact]
    public Task A_certificate_with_the_subject_of_its_CA_works()
    {
        var authority = new TestAuthority("etcd");
        TestCertificate leaf = authority.Issue("etcd", SecuredServer.ForLoopback);
        return MustConnectAsync((authority.Pem, leaf.ChainPem, leaf.KeyPem));
    }

    private static async Task MustConnectAsync((string Authorities, string Certificate, string Key) files)
    {
        await using SecuredServer server = await SecuredServer.StartAsync(
            ["--peer-client-cert-auth", "--peer-trusted-ca-file", "ca.crt"],
            each =>
            {
                File.WriteAllText(each["ca.crt"], files.Authorities);
                File.WriteAllText(each["server.crt"], files.Certificate);
                File.WriteAllText(each["server.key"], files.Key);
            },
            ClientTlsTests.Welcomes);
        using ClientChannel channel = server.Notes.Channel(
            ChannelTls.CreateOptions(files.Authorities, new KeyCertificatePair(files.Certificate, files.Key)));
        using var peer = new HttpClient(PeerHttp.CreateSockets(Eventually.Deadline, server.Tls.CallPeer));

        Assert.Equal("a", (await new Notes.NotesClient(channel).EchoAsync(new Note { Text = "a" })).Text);
        Assert.Equal("welcome", await peer.GetStringAsync(server.Notes.Address));
    }
}
