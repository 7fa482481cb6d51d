using System.Net.Security;

namespace Kv.Server.Configuration;

/// <summary>Looks up cipher suites by their Go names, which are the IANA names.</summary>
internal static class CipherSuiteNames
{
    /// <summary>Returns null if the name is unknown.</summary>
    public static TlsCipherSuite? Find(string name) => name switch
    {
        // Go also accepts these two short aliases.
        "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305" => TlsCipherSuite.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305" => TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
        _ => name.StartsWith("TLS_", StringComparison.Ordinal) && Enum.TryParse(name, out TlsCipherSuite found)
            ? found
            : null,
    };
}
