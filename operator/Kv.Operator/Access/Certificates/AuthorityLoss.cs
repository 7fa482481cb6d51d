using System.Globalization;
using k8s.Models;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Access.Certificates;

/// <summary>Replaces a CA whose Secret was deleted, and reports the loss. The CA's key is lost, but its certificate
/// remains in the ca.crt of the other Secrets. So the lost CA is replaced by a normal rotation, except that it cannot
/// sign any more certificates meanwhile.</summary>
public static class AuthorityLoss
{
    private const string NoticedAt = "kvoperator.io/authority-lost-at";

    /// <summary>How long the status reports a lost CA, unless the rotation to the new CA takes longer.</summary>
    private static readonly TimeSpan ReportedFor = TimeSpan.FromDays(1);

    /// <summary>Begins the rotation from a lost CA to a new one.</summary>
    /// <param name="bundles">The CA bundles that members and clients may be using.</param>
    /// <param name="made">The new CA.</param>
    /// <returns>The first step of the rotation. If the bundles contain no certificate, no rotation is needed, and the
    /// state has only the new CA.</returns>
    internal static AuthorityState Replace(IEnumerable<string> bundles, IssuedCertificate made, DateTimeOffset now)
    {
        string trusted = string.Join('\n', bundles.SelectMany(PemBundle.Split).Distinct(StringComparer.Ordinal));
        return trusted.Length == 0
            ? new AuthorityState(made) { StepAt = now }
            : new AuthorityState(new IssuedCertificate(trusted, Key: "")) { Next = made, StepAt = now };
    }

    internal static void RecordLoss(V1Secret authority, DateTimeOffset now) =>
        authority.SetAnnotation(NoticedAt, now.ToString("u", CultureInfo.InvariantCulture));

    /// <summary>Reports a lost CA, so that the cluster's owner updates any copies of the client Secrets.</summary>
    /// <returns>Null unless the Secret records a loss within the last day, or the lost CA is still trusted.</returns>
    internal static Assessment? Of(V1Secret authority, AuthorityState state, DateTimeOffset now)
    {
        string? text = authority.GetAnnotation(NoticedAt);
        bool isRecorded = DateTimeOffset.TryParse(
            text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset at);
        bool isStillTrusted = state is { Current.CanSign: false } or { Previous.CanSign: false };
        if (!isRecorded || (now - at > ReportedFor && !isStillTrusted))
            return null;

        string loss = $"The Secret {authority.Name()} was missing at {text}, so the operator created a new CA.";
        const string Advice = "Update every copy of the cluster's client Secrets.";
        return isStillTrusted
            ? Assessment.True("OldAuthorityTrusted", $"{loss} The old CA is trusted until the rotation ends. {Advice}")
            : Assessment.True(
                "OldAuthorityDropped", $"{loss} Certificates from an earlier CA no longer work. {Advice}");
    }
}
