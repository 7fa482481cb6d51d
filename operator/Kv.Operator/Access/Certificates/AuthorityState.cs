using System.Security.Cryptography;
using System.Text;

namespace Kv.Operator.Access.Certificates;

/// <summary>A cluster's CA, plus the next or previous CA during a rotation. A rotation has three transitions, far
/// enough apart for every process to reload its certificates:
/// <code>
///               issuer    trusted by all
///   steady        A        A
///   introduced    A        A B      the new CA is trusted but signs nothing yet
///   switched      B        A B      the new CA reissues all certificates
///   steady        B          B      the old CA is dropped
/// </code></summary>
public sealed record AuthorityState(IssuedCertificate Current)
{
    /// <summary>The new CA: trusted, but not issuing yet.</summary>
    public IssuedCertificate? Next { get; init; }

    /// <summary>The old CA: still trusted, but no longer issuing.</summary>
    public IssuedCertificate? Previous { get; init; }

    /// <summary>When the last step was taken.</summary>
    public DateTimeOffset StepAt { get; init; }

    /// <summary>Whether no rotation is in progress.</summary>
    public bool IsSteady => this is { Next: null, Previous: null };

    /// <summary>The CA for a certificate that must be issued now.</summary>
    public IssuedCertificate Signer => Current.CanSign ? Current : Next ?? Current;

    /// <summary>The current step, for the status; empty if no rotation is in progress.</summary>
    public string Describe() => this switch
    {
        { Next: not null } => "CA rotation, step 1 of 2: waiting for members and clients to trust the new CA.",
        { Previous: not null } =>
            "CA rotation, step 2 of 2: waiting for members and clients to load certificates from the new CA.",
        _ => "",
    };

    /// <summary>Whether a certificate for these names needs no renewal. A lost CA cannot renew one, and its successor
    /// is not trusted everywhere yet.</summary>
    public bool StillServes(IssuedCertificate leaf, IEnumerable<string> names, DateTimeOffset now) =>
        leaf.IsPair &&
        (Current.CanSign ? !AuthorityPlan.IsDue(leaf, now) && leaf.IsBy(Current, names) : now < leaf.NotAfter);

    /// <summary>Differs between the steps of a rotation.</summary>
    public string Fingerprint() =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(Bundle())).AsSpan(0, 8));

    /// <summary>All trusted CA certificates, in PEM.</summary>
    public string Bundle() => string.Join('\n', new[] { Current, Next, Previous }
        .OfType<IssuedCertificate>().Select(each => each.Certificate.Trim())) + "\n";
}
