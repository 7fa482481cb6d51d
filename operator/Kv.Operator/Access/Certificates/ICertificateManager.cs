using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Access.Certificates;

/// <summary>Manages a cluster's certificates.</summary>
public interface ICertificateManager
{
    /// <summary>Issues or renews certificates as needed, and returns their state.</summary>
    /// <exception cref="BlockedException">A conflicting Secret exists, or a Secret named in the spec is unusable.
    /// </exception>
    /// <exception cref="CertificatePendingException">An external issuer has not issued a certificate yet.</exception>
    Task<ClusterCertificates> PrepareAsync(ClusterLayout layout, bool mayChange, CancellationToken cancellationToken);
}

/// <summary>The state of a cluster's certificates.</summary>
/// <param name="Trust">The operator's TLS credentials for calling members; null without client TLS or until they are
/// issued.</param>
/// <param name="EndsAt">The earliest expiry time; null without certificates.</param>
public sealed record ClusterCertificates(TlsCredentials? Trust, DateTimeOffset? EndsAt)
{
    public static ClusterCertificates None { get; } = new(null, null);

    /// <summary>The step of a CA rotation; empty if there is none, null if that is not known.</summary>
    public string? Rotation { get; init; }

    /// <summary>For each port whose issuer changes: when its bridge was last changed.</summary>
    public IReadOnlyDictionary<TlsPort, DateTimeOffset> BridgedAt { get; init; } =
        new Dictionary<TlsPort, DateTimeOffset>();

    /// <summary>Null unless the CA recently replaced a lost one.</summary>
    public Assessment? Loss { get; init; }
}

/// <summary>A requested certificate has not been issued yet. The message is appended to "Waiting for".</summary>
public sealed class CertificatePendingException(string message) : Exception(message);
