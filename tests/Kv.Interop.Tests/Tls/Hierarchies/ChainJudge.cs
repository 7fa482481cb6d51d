using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Tls.Hierarchies;

/// <summary>The role in which a member is shown a certificate.</summary>
internal enum Role
{
    Client,
    Peer,
    Server,
}

/// <summary>Asks etcd or kv-node for its verdicts on hierarchies. etcd reads its CAs only at startup, so one bundle has
/// the CAs of all hierarchies. One member judges callers. A second one judges servers: this class takes the place of
/// all its peers, which it dials again and again.</summary>
internal sealed class ChainJudge : IAsyncDisposable
{
    // A member waits before it dials a peer again, so more peers give more verdicts in a second.
    private const int PeerCount = 8;
    private const int SilentDialsMax = 60;

    private static readonly TimeSpan DialMax = TimeSpan.FromSeconds(60);

    private readonly NodeProgram _program;
    private readonly TempDirectory _folder = new();
    private readonly List<TcpListener> _peers = [];
    private readonly List<Task<TcpClient>> _accepting = [];
    private NodeProcess? _called;
    private NodeProcess? _dialing;

    public ChainJudge(NodeProgram program, IEnumerable<Hierarchy> hierarchies)
    {
        _program = program;
        IEnumerable<string> trusted = hierarchies
            .SelectMany(hierarchy => hierarchy.Trusted)
            .Select(certificate => PemEncoding.WriteString("CERTIFICATE", certificate.Bytes));
        File.WriteAllLines(_folder["ca.crt"], trusted);
    }

    public async Task<bool> AcceptsAsync(Hierarchy hierarchy, Role role)
    {
        if (role == Role.Server)
            return await AcceptsServerAsync(hierarchy);

        _called ??= await NodeProcess.StartAsync(_program, SettingsOf("called"));
        NodeSettings settings = _called.Settings;
        string address = role == Role.Client ? settings.ClientAddress : settings.PeerAddress;
        return ChainPresenter.IsAcceptedAsCaller(hierarchy, address);
    }

    /// <summary>The last lines that the member has logged, for the message of a failed test.</summary>
    public string LogOf(Role role) =>
        string.Join('\n', (role == Role.Server ? _dialing : _called)!.Output.TrimEnd().Split('\n').TakeLast(2));

    public async ValueTask DisposeAsync()
    {
        foreach (NodeProcess node in new[] { _called, _dialing }.OfType<NodeProcess>())
            await node.DisposeAsync();
        _peers.ForEach(peer => peer.Dispose());
        _folder.Dispose();
    }

    private async Task<bool> AcceptsServerAsync(Hierarchy hierarchy)
    {
        _dialing ??= LaunchDialing();
        for (int dial = 0; dial < SilentDialsMax; dial++)
        {
            using TcpClient connection = await NextDialAsync();
            if (ChainPresenter.IsAcceptedAsServer(hierarchy, connection) is { } isAccepted)
                return isAccepted;
        }

        throw new TimeoutException($"{_program} gives no verdict on {hierarchy}");
    }

    private NodeSettings SettingsOf(string name)
    {
        var settings = new NodeSettings(_folder[name]) { ClientScheme = "https", PeerScheme = "https" };
        var authority = new TestAuthority(name);
        string[] hosts = [settings.ClientAddress.Split(':')[0], settings.PeerAddress.Split(':')[0]];
        authority.Issue("member", new() { Hosts = hosts }).WriteTo(_folder[name + ".crt"], _folder[name + ".key"]);
        File.AppendAllText(_folder["ca.crt"], authority.Pem);
        string[] flags =
            [$"cert-file={name}.crt", $"key-file={name}.key", "trusted-ca-file=ca.crt", "client-cert-auth"];
        return settings with { Extra = [.. flags.SelectMany(flag => new[] { $"--{flag}", $"--peer-{flag}" })] };
    }

    private NodeProcess LaunchDialing()
    {
        NodeSettings settings = SettingsOf("dialing");
        string members = $"{settings.Name}={settings.PeerUrl}";
        for (int index = 0; index < PeerCount; index++)
        {
            var peer = new TcpListener(IPAddress.Loopback, port: 0);
            peer.Start();
            _peers.Add(peer);
            _accepting.Add(peer.AcceptTcpClientAsync());
            members += $",peer{index}=https://{peer.LocalEndpoint}";
        }

        return NodeProcess.Launch(_program, settings with { InitialCluster = members });
    }

    private async Task<TcpClient> NextDialAsync()
    {
        Task<TcpClient> accepted = await Task.WhenAny(_accepting).WaitAsync(DialMax);

        // The peer moves to the end of the list, so that no dial waits for long.
        int index = _accepting.IndexOf(accepted);
        TcpListener peer = _peers[index];
        _peers.RemoveAt(index);
        _accepting.RemoveAt(index);
        _peers.Add(peer);
        _accepting.Add(peer.AcceptTcpClientAsync());
        return await accepted;
    }
}
