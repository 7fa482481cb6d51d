using System.Net.Security;
using Kv.Grpc;
using Kv.Primitives;
using Kv.Server.Configuration;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Tls;

/// <summary>A node's TLS setup. Each part is null if that traffic does not use TLS.</summary>
/// <param name="Clients">For https:// and unixs:// client, client HTTP and metrics listeners.</param>
/// <param name="Peers">For https:// peer listeners.</param>
/// <param name="PeerCalls">For outgoing connections to peers.</param>
internal sealed record NodeTls(IServerTls? Clients, IServerTls? Peers, ClientTls? PeerCalls)
{
    /// <summary>The connections of clients that have shown a certificate. Null without client TLS.</summary>
    public TrustedConnections? ClientConnections { get; private init; }

    /// <summary>Returns the TLS options for a peer's host. Null if peer TLS is not configured.</summary>
    public Func<string, Task<SslClientAuthenticationOptions>>? CallPeer =>
        PeerCalls is null ? null : PeerCalls.OptionsForAsync;

    /// <summary>Loads the TLS files, generating self-signed certificates where configured.</summary>
    /// <exception cref="IOException">A file is invalid, or cannot be read or written.</exception>
    public static NodeTls Load(NodeConfiguration configuration, TimeProvider time, ILogger log)
    {
        TlsSettings settings = configuration.Tls;
        MemberSettings member = configuration.Member;
        var policy = new TlsPolicy(settings);
        TlsFiles client = Complete(
            settings.Client, "client", member.ListenClientUrls.Concat(member.ListenClientHttpUrls), configuration);
        TlsFiles peer = Complete(settings.Peer, "peer", member.ListenPeerUrls, configuration);

        TlsMaterial? peerMaterial = peer.IsUsed ? TlsMaterial.Load(peer, time, log) : null;
        bool hasClients = client.IsPresent && member.ServesClientsByTls;
        if (hasClients)
            TlsLog.StartingWithClientTls(log, Describe(client), settings.CipherSuites);
        if (peer.IsPresent)
            TlsLog.StartingWithPeerTls(log, Describe(peer), settings.CipherSuites);
        TlsMaterial? clientMaterial = hasClients ? TlsMaterial.Load(client, time, log) : null;
        return new NodeTls(
            hasClients ? new ServerTls(client, clientMaterial!, policy, log, TlsLog.RejectedClient) : null,
            peer.IsPresent
                ? new ServerTls(peer, peerMaterial!, policy, log, TlsLog.RejectedPeer) { IsForPeers = true }
                : null,
            peer.IsUsed ? new ClientTls(peer, peerMaterial!, policy) : null)
        {
            ClientConnections = clientMaterial?.Connections,
        };

        TlsFiles Complete(
            TlsFiles files, string folder, IEnumerable<NodeUrl> hosts, NodeConfiguration from)
        {
            if (!files.NeedsGenerating)
                return files;
            string path = Path.Combine(from.Storage.DataDirectory, "fixtures", folder);
            return new SelfSignedCertificate(path, time, log).Complete(files, hosts, settings.SelfSignedYears);
        }
    }

    private static string Describe(TlsFiles files) =>
        $"cert = {files.Certificate}, key = {files.Key}, client-cert={files.OutgoingCertificate}, " +
        $"client-key={files.OutgoingKey}, trusted-ca = {files.TrustedAuthorities}, " +
        $"client-cert-auth = {(files.RequiresCertificates ? "true" : "false")}, crl-file = {files.Revoked}";
}
