using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Grpc.Core;
using Kv.Client;
using Kv.Grpc;
using Kv.Node.Tests.Configuration;
using Kv.Node.Tests.Grpc;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Node.Tests.Logging;
using Kv.Server.Configuration;
using Kv.Server.Tls;
using Kv.Testing;

namespace Kv.Node.Tests.Tls;

/// <summary>A server that configures TLS from flags and files, as a node does. Its own test CA issues the server
/// certificate and, if the test requires them, validates client certificates.</summary>
internal sealed class SecuredServer : IAsyncDisposable
{
    public static readonly string[] DemandsClients = ["--client-cert-auth", "--trusted-ca-file", "ca.crt"];
    public static readonly TestCertificateOptions ForLoopback = new() { Hosts = ["127.0.0.1", "localhost"] };

    private readonly TempDirectory _folder = new();

    public TestAuthority Authority { get; } = new();

    /// <summary>Starts at a whole second, because .NET converts a timestamp to a time through a double. With other
    /// starts, five steps of a second can round to slightly less than five seconds.</summary>
    public ManualTime Time { get; } =
        new(DateTimeOffset.FromUnixTimeSeconds(TimeProvider.System.GetUtcNow().ToUnixTimeSeconds()));

    public RecordingLogger Log { get; } = new();

    public NotesServer Notes { get; private set; } = null!;

    public NodeTls Tls { get; private set; } = null!;

    /// <summary>The full path of a file in the server's temporary directory.</summary>
    public string this[string name] => _folder[name];

    /// <param name="prepare">Writes any files that the flags need besides <c>server.crt</c>, <c>server.key</c> and
    /// <c>ca.crt</c>.</param>
    public static async Task<SecuredServer> StartAsync(
        IEnumerable<string>? flags = null,
        Action<SecuredServer>? prepare = null,
        GrpcServerOptions? options = null,
        ConnectionQuota? quota = null)
    {
        var server = new SecuredServer();
        server.Authority.Issue("server", ForLoopback).WriteTo(server["server.crt"], server["server.key"]);
        File.WriteAllText(server["ca.crt"], server.Authority.Pem);
        prepare?.Invoke(server);
        server.Tls = NodeTls.Load(server.Configure(flags ?? []), server.Time, server.Log);
        options = (options ?? new GrpcServerOptions()) with { Time = server.Time };
        server.Notes = await NotesServer.StartAsync(options, server.Tls.Clients ?? server.Tls.Peers, quota);
        return server;
    }

    public ClientChannel Channel(TestCertificate? client = null, TestAuthority? authority = null) =>
        Notes.Channel(ChannelTls.CreateOptions(
            (authority ?? Authority).Pem,
            client is null ? null : new KeyCertificatePair(client.ChainPem, client.KeyPem)));

    /// <summary>Calls Echo on a new connection and returns the response text.</summary>
    public async Task<string> EchoAsync(string text, TestCertificate? client = null)
    {
        using ClientChannel channel = Channel(client);
        return (await new Notes.NotesClient(channel).EchoAsync(new Note { Text = text })).Text;
    }

    /// <summary>Connects without validating the server's certificate.</summary>
    public async Task<SslStream> ConnectAsync(Action<SslClientAuthenticationOptions>? choose = null)
    {
        var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, Notes.Port);
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null,
        };
        choose?.Invoke(options);
        var stream = new SslStream(client.GetStream());
        await stream.AuthenticateAsClientAsync(options);
        return stream;
    }

    /// <summary>The subject of the certificate that the server presents to a new connection.</summary>
    public async Task<string> ShownAsync()
    {
        await using SslStream stream = await ConnectAsync();
        return stream.RemoteCertificate!.Subject;
    }

    /// <summary>Advances the clock so that the next handshake checks the files for changes.</summary>
    public void LetTimePass() => Time.Advance(TimeSpan.FromSeconds(1));

    /// <summary>Lets handshakes time out until the task, which waits for a connection to close, has ended.</summary>
    public async Task ExpireHandshakesAsync(Task closing)
    {
        await Time.AdvanceUntilAsync(
            new GrpcServerOptions().FirstBytesTimeout, () => closing.IsCompleted, "the connection is closed");
        await closing;
    }

    public async ValueTask DisposeAsync()
    {
        await Notes.DisposeAsync();
        _folder.Dispose();
    }

    private NodeConfiguration Configure(IEnumerable<string> flags)
    {
        string[] given = [.. flags.Select(flag => IsFile(flag) ? this[flag] : flag)];
        bool isForPeers = given.Any(flag => flag.StartsWith("--peer-", StringComparison.Ordinal));
        string side = isForPeers ? "--peer-" : "--";
        string[] own = given.Contains($"{side}auto-tls")
            ? []
            : [$"{side}cert-file", this["server.crt"], $"{side}key-file", this["server.key"]];
        string[] urls = isForPeers
            ? ["--listen-peer-urls", "https://127.0.0.1:1"]
            : ["--listen-client-urls", "https://127.0.0.1:1", "--advertise-client-urls", "https://127.0.0.1:1"];
        return ConfigurationReaderTests.Read(["--data-dir", this["data"], .. urls, .. own, .. given]);
    }

    private static bool IsFile(string flag) => Path.GetExtension(flag) is ".crt" or ".key" or ".crl";
}
