using System.Diagnostics;
using System.Net.Security;
using Grpc.Core;
using Kv.Client;
using Kv.Files;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Testing;

namespace Kv.Node.Tests.Tls;

/// <summary>Tests certificate rotation on a running server.</summary>
public sealed class ReloadTests
{
    private const string Complaint = "Error: failed to reload changed certificate files";

    [Fact]
    public async Task New_connections_see_the_new_certificate_and_old_ones_go_on()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        using ClientChannel channel = server.Channel();
        using AsyncDuplexStreamingCall<Note, Note> call = new Notes.NotesClient(channel).Talk();
        await EchoesAsync(call, 1);
        Assert.Equal("CN=server", await server.ShownAsync());

        Issue(server, "new");
        server.LetTimePass();
        Assert.Equal("CN=new", await server.ShownAsync());
        await EchoesAsync(call, 2);
        Assert.Single(server.Log.Lines, line => line.Contains("reloaded changed certificate files", default));
    }

    [Fact]
    public async Task A_storm_of_handshakes_does_not_read_the_files_each_time()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        server.LetTimePass();
        Assert.Equal("CN=server", await server.ShownAsync());

        Issue(server, "new");
        Assert.Equal("CN=server", await server.ShownAsync());
        server.LetTimePass();
        Assert.Equal("CN=new", await server.ShownAsync());
    }

    [Theory]
    [InlineData(false, "CN=new")]
    [InlineData(true, "CN=server")]
    public async Task A_handshake_waits_for_the_reload_that_another_began_unless_it_hangs(bool hangs, string shown)
    {
        await using SecuredServer server = await SecuredServer.StartAsync(["--peer-trusted-ca-file", "ca.crt"]);
        Issue(server, "new");
        byte[] key = File.ReadAllBytes(server["server.key"]);
        File.Delete(server["server.key"]);
        using (var pipe = Process.Start("mkfifo", [server["server.key"]]))
            await pipe.WaitForExitAsync();
        server.LetTimePass();

        Task<string> first = Task.Run(ShownToPeerAsync);
        Task<string> second;
        await using (FileStream slowFile = UserFile.Append(server["server.key"])) // opens once it has a reader
        {
            second = ShownToPeerAsync();
            if (hangs)
            {
                server.LetTimePass();
                await second.WaitAsync(Eventually.Deadline);
            }

            await slowFile.WriteAsync(key);
        }

        Assert.Equal(("CN=new", shown), (await first, await second));

        async Task<string> ShownToPeerAsync()
        {
            SslClientAuthenticationOptions options = await server.Tls.CallPeer!("localhost");
            return options.ClientCertificateContext!.TargetCertificate.Subject;
        }
    }

    [Fact]
    public async Task Invalid_files_are_ignored_and_logged_once()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        string certificate = File.ReadAllText(server["server.crt"]);
        string[] broken = ["", "nonsense", server.Authority.Pem, certificate[..^40], certificate + certificate[..99]];
        foreach ((int index, string text) in broken.Index())
        {
            File.WriteAllText(server["server.crt"], text);
            for (int look = 0; look < 4; look++)
            {
                server.LetTimePass();
                Assert.Equal("CN=server", await server.ShownAsync());
            }

            Assert.Equal(index + 1, Complaints(server));
        }

        File.Delete(server["server.crt"]);
        server.LetTimePass();
        Assert.Equal("CN=server", await server.ShownAsync());
        server.LetTimePass();
        Assert.Equal("CN=server", await server.ShownAsync());
        Assert.Contains("no such file or directory", server.Log.Lines[^1]);

        Issue(server, "new");
        server.LetTimePass();
        Assert.Equal("CN=new", await server.ShownAsync());
    }

    [Fact]
    public async Task Replacing_the_certificate_and_then_the_key_logs_no_error()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        TestCertificate issued = server.Authority.Issue("new", SecuredServer.ForLoopback);
        File.WriteAllText(server["server.crt"], issued.ChainPem);
        server.LetTimePass();
        Assert.Equal("CN=server", await server.ShownAsync());

        File.WriteAllText(server["server.key"], issued.KeyPem);
        server.LetTimePass();
        Assert.Equal("CN=new", await server.ShownAsync());
        Assert.Equal(0, Complaints(server));
    }

    /// <summary>Mimics a Kubernetes Secret update. The files are symlinks through a directory link that is swapped
    /// atomically, so their own timestamps do not change.</summary>
    [Fact]
    public async Task A_swapped_symlink_triggers_a_reload()
    {
        await using SecuredServer server = await SecuredServer.StartAsync(prepare: self =>
        {
            Directory.CreateDirectory(self["old"]);
            File.Move(self["server.crt"], self["old/server.crt"]);
            File.Move(self["server.key"], self["old/server.key"]);
            Directory.CreateSymbolicLink(self["..data"], "old");
            File.CreateSymbolicLink(self["server.crt"], "..data/server.crt");
            File.CreateSymbolicLink(self["server.key"], "..data/server.key");
        });
        Assert.Equal("CN=server", await server.ShownAsync());

        Directory.CreateDirectory(server["new"]);
        server.Authority.Issue("new", SecuredServer.ForLoopback)
            .WriteTo(server["new/server.crt"], server["new/server.key"]);
        Directory.Delete(server["..data"]);
        Directory.CreateSymbolicLink(server["..data"], "new");
        server.LetTimePass();
        Assert.Equal("CN=new", await server.ShownAsync());
    }

    [Fact]
    public async Task CAs_and_CRLs_are_reloaded_too()
    {
        string[] flags = [.. SecuredServer.DemandsClients, "--client-crl-file", "revoked.crl"];
        await using SecuredServer server = await SecuredServer.StartAsync(
            flags, self => File.WriteAllBytes(self["revoked.crl"], self.Authority.Revoke()));
        var other = new TestAuthority("other");
        TestCertificate alice = server.Authority.Issue("alice");
        TestCertificate bob = other.Issue("bob");
        Assert.Equal("alice", await server.EchoAsync("who", alice));
        await Assert.ThrowsAsync<RpcException>(() => server.EchoAsync("who", bob));

        File.WriteAllText(server["ca.crt"], server.Authority.Pem + other.Pem);
        File.WriteAllText(server["revoked.crl"], TestAuthority.ToPem(server.Authority.Revoke(alice)));
        server.LetTimePass();
        Assert.Equal("bob", await server.EchoAsync("who", bob));
        await Assert.ThrowsAsync<RpcException>(() => server.EchoAsync("who", alice));

        // An invalid revocation list must not be treated as empty.
        File.WriteAllText(server["revoked.crl"], "nonsense");
        server.LetTimePass();
        await Assert.ThrowsAsync<RpcException>(() => server.EchoAsync("who", alice));
        server.LetTimePass();
        Assert.Equal("bob", await server.EchoAsync("who", bob));
        Assert.Equal(1, Complaints(server));
    }

    private static void Issue(SecuredServer server, string name) =>
        server.Authority.Issue(name, SecuredServer.ForLoopback).WriteTo(server["server.crt"], server["server.key"]);

    private static int Complaints(SecuredServer server) =>
        server.Log.Lines.Count(line => line.StartsWith(Complaint, StringComparison.Ordinal));

    private static async Task EchoesAsync(AsyncDuplexStreamingCall<Note, Note> call, long number)
    {
        await call.RequestStream.WriteAsync(new Note { Number = number });
        Assert.True(await call.ResponseStream.MoveNext());
        Assert.Equal(number, call.ResponseStream.Current.Number);
    }
}
