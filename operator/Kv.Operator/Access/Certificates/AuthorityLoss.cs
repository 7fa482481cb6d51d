using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using k8s.Models;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Access.Certificates;

/// <summary>Replaces and reports a CA whose Secret was deleted. Its key is lost, but its certificate remains in the
/// ca.crt of the other Secrets. So it is replaced by a normal rotation, in which the old CA can sign nothing more.
/// </summary>
public static class AuthorityLoss
{
    private const string NoticedAt = "kvoperator.io/authority-lost-at";

    /// <summary>The report outlasts the rotation, because clients with old copies start to fail only then.</summary>
    private static readonly TimeSpan ReportedFor = TimeSpan.FromDays(1);

    /// <summary>Begins the rotation from a lost CA to a new one.</summary>
    /// <param name="bundles">The CA bundles that members and clients may be using.</param>
    /// <returns>A steady state if the bundles contain no certificate.</returns>
    internal static AuthorityState Replace(IEnumerable<string> bundles, IssuedCertificate made, DateTimeOffset now)
    {
        string old = string.Join('\n', bundles.SelectMany(CertificatesIn).Distinct(StringComparer.Ordinal));
        return old.Length == 0
            ? new AuthorityState(made) { StepAt = now }
            : new AuthorityState(new IssuedCertificate(old, Key: "")) { Next = made, StepAt = now };
    }

    internal static void RecordLoss(V1Secret authority, DateTimeOffset now) =>
        authority.SetAnnotation(NoticedAt, now.ToString("u", CultureInfo.InvariantCulture));

    /// <returns>Null unless this CA recently replaced a lost one.</returns>
    internal static Assessment? Of(V1Secret authority, AuthorityState state, DateTimeOffset now)
    {
        string? text = authority.GetAnnotation(NoticedAt);
        bool isRecorded = DateTimeOffset.TryParse(
            text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset at);
        if (!isRecorded || now - at > ReportedFor)
            return null;

        string what = $"The Secret {authority.Name()} was missing at {text}, so the operator created a new CA.";
        const string Advice = "Update every copy of the cluster's client Secrets.";
        return state is { Current.CanSign: false } or { Previous.CanSign: false }
            ? Assessment.True("OldAuthorityTrusted", $"{what} The old CA is trusted until the rotation ends. {Advice}")
            : Assessment.True(
                "OldAuthorityDropped", $"{what} Certificates from an earlier CA no longer work. {Advice}");
    }

    private static IEnumerable<string> CertificatesIn(string bundle)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(bundle);
        }
        catch (CryptographicException)
        {
            return [];
        }

        string[] texts = [.. certificates.Select(each => each.ExportCertificatePem())];
        foreach (X509Certificate2 each in certificates)
            each.Dispose();
        return texts;
    }
}
