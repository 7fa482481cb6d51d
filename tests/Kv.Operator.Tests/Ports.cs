using Kv.Operator.Api;

namespace Kv.Operator.Tests;

/// <summary>TLS settings for the tests that are about something else, and whose clients have no certificates.
/// </summary>
internal static class Ports
{
    public const string PlainJson = """{ "client": { "enabled": false }, "peer": { "enabled": false } }""";

    public static TlsSpec Plain => Only(null);

    /// <summary>Returns settings that turn off everything that the given settings leave out.</summary>
    public static TlsSpec Only(TlsSpec? tls)
    {
        ClientTlsSpec client = tls?.Client ?? new ClientTlsSpec { Enabled = false };
        if (client.Enabled != false)
            client.RequireClientCertificate ??= false;
        return new TlsSpec { Client = client, Peer = tls?.Peer ?? new PeerTlsSpec { Enabled = false } };
    }
}
