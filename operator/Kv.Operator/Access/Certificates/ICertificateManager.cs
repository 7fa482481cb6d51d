using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Access.Certificates;

/// <summary>Manages a cluster's certificates.</summary>
public interface ICertificateManager
{
    /// <summary>Issues or renews certificates as needed, and returns their state.</summary>
    /// <param name="mayChange">If false, nothing is issued or renewed.</param>
    /// <param name="endedWait">The wait of a CA rotation that the members' last answers have ended, named by its
    /// <see cref="RotationWait.Override"/>; otherwise null.</param>
    /// <exception cref="BlockedException">A conflicting Secret exists, or a Secret named in the spec is unusable.
    /// </exception>
    /// <exception cref="CertificatePendingException">An external issuer has not issued a certificate yet.</exception>
    Task<ClusterCertificates> PrepareAsync(
        ClusterLayout layout, bool mayChange, string? endedWait, CancellationToken cancellationToken);
}

/// <summary>The state of a cluster's certificates.</summary>
/// <param name="Trust">The operator's TLS credentials for calling members; null without client TLS or until they are
/// issued.</param>
/// <param name="EndsAt">The time at which the first of the cluster's certificates expires; null without
/// certificates.</param>
public sealed record ClusterCertificates(TlsCredentials? Trust, DateTimeOffset? EndsAt)
{
    public static ClusterCertificates None { get; } = new(null, null);

    /// <summary>The time from which the renewal of a certificate is overdue; null without certificates.</summary>
    public DateTimeOffset? LateAt { get; init; }

    /// <summary>The rotation's step for the status; empty if no rotation is in progress, and null if the CA was not
    /// read.</summary>
    public string? Rotation { get; init; }

    /// <summary>What the present step of a CA rotation waits for besides its delay; otherwise null.</summary>
    public RotationWait? Wait { get; init; }

    /// <summary>For each port whose issuer is changing, when its <see cref="TlsBridge"/> Secret was last written.
    /// </summary>
    public IReadOnlyDictionary<TlsPort, DateTimeOffset> BridgedAt { get; init; } =
        new Dictionary<TlsPort, DateTimeOffset>();

    /// <summary>The report of a recently lost CA, if any.</summary>
    public Assessment? Loss { get; init; }
}

/// <summary>A requested certificate has not been issued yet. The message is appended to "Waiting for".</summary>
public sealed class CertificatePendingException(string message) : Exception(message);
