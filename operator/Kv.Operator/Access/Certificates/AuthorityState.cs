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
/// </code>
/// From the switch on, the members also send B cross-signed by A, for clients that still trust only A.
/// <see cref="RotationWait"/> has the reasons for which a step lasts longer.</summary>
public sealed record AuthorityState(IssuedCertificate Current)
{
    /// <summary>The number of rotations that a client survives without reading its CA file again. Every handshake
    /// carries one certificate for each, and Java refuses a path with more than five intermediate CAs.</summary>
    public const int CrossSignedMax = 4;

    /// <summary>The new CA in the step "introduced"; otherwise null.</summary>
    public IssuedCertificate? Next { get; init; }

    /// <summary>The old CA in the step "switched"; otherwise null.</summary>
    public IssuedCertificate? Previous { get; init; }

    /// <summary>The current CA signed by its predecessor, that CA signed by its own predecessor, and so on, in PEM.
    /// </summary>
    public string CrossSigned { get; init; } = "";

    /// <summary>The time from which the delay before the next step of a CA rotation is counted.</summary>
    public DateTimeOffset StepAt { get; init; }

    /// <summary>Whether no CA rotation is in progress.</summary>
    public bool IsSteady => this is { Next: null, Previous: null };

    /// <summary>The CA that signs a certificate which must be issued now. This is the current CA, unless its key was
    /// lost and it has a successor.</summary>
    public IssuedCertificate Signer => Current.CanSign ? Current : Next ?? Current;

    /// <summary>Returns the state in which the next CA signs, and the current CA has become the previous one.</summary>
    public AuthorityState Switch(DateTimeOffset now)
    {
        IssuedCertificate next = Next ?? throw new InvalidOperationException("There is no next CA.");

        // Without a link to the current CA, the links to earlier CAs lead nowhere.
        IEnumerable<string> links = Current.CanCrossSign ? [Current.CrossSign(next), .. LinksAt(now)] : [];
        return new AuthorityState(next)
        {
            Previous = Current,
            CrossSigned = string.Join('\n', links.Take(CrossSignedMax)),
            StepAt = now,
        };
    }

    /// <summary>Returns the certificate file that the members present to clients: their certificate, followed by the
    /// cross-signed CAs that have not expired.</summary>
    /// <param name="file">The members' certificate, which may be followed by outdated CAs.</param>
    public string WithCrossSigned(string file, DateTimeOffset now)
    {
        // The cross-signed CAs were lost together with the CA's key, so the file has the only copy.
        if (!Current.CanSign)
            return file;
        return string.Join('\n', PemBundle.Split(file).Take(1).Concat(LinksAt(now)));
    }

    /// <summary>Describes the rotation's step for the status; empty if no rotation is in progress.</summary>
    public string Describe() => this switch
    {
        { Next: not null } => "CA rotation, step 1 of 2: waiting for members and clients to trust the new CA.",
        { Previous: not null } =>
            "CA rotation, step 2 of 2: waiting for members and clients to load certificates from the new CA.",
        _ => "",
    };

    /// <summary>Whether an existing leaf certificate for the given names can be kept instead of being renewed.
    /// </summary>
    /// <param name="names">The host names and IP addresses for which the certificate must be valid.</param>
    public bool StillServes(IssuedCertificate leaf, IEnumerable<string> names, DateTimeOffset now)
    {
        if (!leaf.IsPair)
            return false;

        // If the CA's key was lost, a certificate is kept until it expires, because the lost CA cannot renew it, and
        // the successor is not trusted everywhere yet.
        if (!Current.CanSign)
            return now < leaf.NotAfter;
        return !AuthorityPlan.IsDue(leaf, now) && leaf.IsBy(Current, names);
    }

    /// <summary>Returns a short hash of the trusted CAs and their order, which differs between the steps of a
    /// rotation.</summary>
    public string Fingerprint() =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(Bundle())).AsSpan(0, 8));

    /// <summary>All trusted CA certificates, in PEM.</summary>
    public string Bundle() => string.Join('\n', new[] { Current, Next, Previous }
        .OfType<IssuedCertificate>().Select(each => each.Certificate.Trim())) + "\n";

    private IEnumerable<string> LinksAt(DateTimeOffset now) =>
        PemBundle.Split(CrossSigned).TakeWhile(link => now < new IssuedCertificate(link, Key: "").NotAfter);
}
