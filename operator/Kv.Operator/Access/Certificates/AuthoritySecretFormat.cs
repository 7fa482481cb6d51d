using System.Globalization;
using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Access.Certificates;

/// <summary>Converts between an <see cref="AuthorityState"/> and the Secret that stores it. The current CA is stored as
/// tls.crt and tls.key. During a rotation, the other CA has the same keys with the prefix "next-" or "previous-".
/// </summary>
internal static class AuthoritySecretFormat
{
    private const string CertificateKey = TlsSecrets.CertificateKey;
    private const string PrivateKey = TlsSecrets.PrivateKey;
    private const string StepKey = "step-at";
    private const string CrossSignedKey = "cross-signed.crt";

    /// <summary>Throws if the Secret has no current CA certificate.</summary>
    public static AuthorityState Read(V1Secret secret)
    {
        IssuedCertificate? Part(string prefix) => secret.Text(prefix + CertificateKey) is { Length: > 0 } certificate
            ? new IssuedCertificate(certificate, secret.Text(prefix + PrivateKey))
            : null;
        const DateTimeStyles Utc = DateTimeStyles.AssumeUniversal;
        _ = DateTimeOffset.TryParse(
            secret.Text(StepKey), CultureInfo.InvariantCulture, Utc, out DateTimeOffset step);
        return new AuthorityState(
            Part("") ?? throw new BlockedException(
                BlockReason.ForeignObject, $"The Secret {secret.Name()} is missing {CertificateKey}."))
        {
            Next = Part("next-"),
            Previous = Part("previous-"),
            CrossSigned = secret.Text(CrossSignedKey),
            StepAt = step,
        };
    }

    /// <summary>Builds the Secret, which also notes the last handled request for a rotation, so that one request causes
    /// only one rotation.</summary>
    /// <param name="requestedRotation">The last handled value of the cluster's annotation that requests a CA
    /// rotation.</param>
    public static V1Secret Write(ClusterLayout layout, AuthorityState state, string requestedRotation)
    {
        var texts = new Dictionary<string, string>
        {
            [StepKey] = state.StepAt.ToString("O", CultureInfo.InvariantCulture),
        };
        if (state.CrossSigned.Length > 0)
            texts[CrossSignedKey] = state.CrossSigned;
        foreach ((string prefix, IssuedCertificate? part) in
            new[] { ("", state.Current), ("next-", state.Next), ("previous-", state.Previous) })
        {
            if (part is null)
                continue;
            texts[prefix + CertificateKey] = part.Certificate;
            texts[prefix + PrivateKey] = part.Key;
        }

        V1Secret secret = TlsSecrets.Build(layout, layout.AuthoritySecret, texts);
        secret.SetAnnotation(Names.RotateAuthority, requestedRotation);
        return secret;
    }
}
