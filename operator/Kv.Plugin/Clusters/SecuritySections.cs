using System.Text.Json.Nodes;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Reads spec.tls, spec.networkPolicy and spec.auth, which a spec may leave out without changing them.
/// </summary>
internal static class SecuritySections
{
    /// <summary>Returns a KvCluster's spec with the sections that apply according to status.security. While the status
    /// is behind the spec, it only fills in the missing sections.</summary>
    public static JsonNode? Complete(JsonNode cluster)
    {
        if (cluster["spec"]?.DeepClone() is not { } spec)
            return null;
        JsonNode? status = cluster["status"];
        bool isCurrent = status.Number(StatusField.ObservedGeneration) == cluster.Number("metadata.generation");
        foreach ((string name, JsonNode? section) in status.At(StatusField.Security) as JsonObject ?? [])
        {
            if (isCurrent || spec[name] is null)
                spec[name] = section?.DeepClone();
        }

        return spec;
    }

    /// <summary>Returns the TLS settings of a port; null if the port uses only plain text.</summary>
    /// <param name="port">The path of the port's settings in the spec.</param>
    public static JsonNode? TlsOf(JsonNode? spec, string port) =>
        spec.At(port) is { } tls && tls.Text(ClientTlsField.Enabled) != "false" ? tls : null;

    /// <summary>Whether a port that uses TLS gets its certificates from the named kind of issuer.</summary>
    public static bool UsesIssuer(JsonNode? spec, string issuer) =>
        TlsOf(spec, SpecField.TlsClient).Text(ClientTlsField.Issuer) == issuer ||
        TlsOf(spec, SpecField.TlsPeer).Text(ClientTlsField.Issuer) == issuer;
}
