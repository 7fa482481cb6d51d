using System.Text.Json;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources;
using Kv.Operator.Resources.MemberPods;
using Kv.Primitives;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Validates a KvCluster's spec. Some checks repeat those of the CRD's schema, because an older API server may
/// not enforce all rules of the schema.</summary>
internal static class SpecValidation
{
    /// <summary>Returns the message about the first problem of the spec; null if the spec is valid.</summary>
    public static string? FindProblem(ClusterLayout layout) => Check(layout).FirstOrDefault(each => each is not null);

    /// <summary>Yields the result of each check, which is null if the check passes. A later check may rely on the
    /// earlier checks, so the caller must stop at the first problem.</summary>
    private static IEnumerable<string?> Check(ClusterLayout layout)
    {
        KvClusterSpec spec = layout.Spec;
        if (spec.Replicas is < 1 or > KvClusterSpec.ReplicasMax)
            yield return $"spec.replicas is {spec.Replicas}, but must be between 1 and 9.";
        if (spec is { Image: not null, Version: not null })
            yield return "spec.image and spec.version are both set. Set only one of them.";
        if (layout.Name.Length > 40)
            yield return "metadata.name must have at most 40 characters.";

        yield return ProblemOfQuantity("spec.storage.size", spec.Storage.Size);
        yield return ProblemOfQuantity("spec.storage.quota", spec.Storage.Quota);
        yield return ProblemOfQuantity("spec.defragmentation.threshold", spec.Defragmentation?.Threshold);
        yield return ProblemOfUnit(layout, "spec.storage.size", spec.Storage.Size);
        yield return ProblemOfUnit(layout, "spec.storage.quota", spec.Storage.Quota);
        yield return ProblemOfAffinity(layout);
        yield return ProblemOfSource(spec.Bootstrap?.FromEtcd);
        yield return ProblemOfTls(spec.Tls);
        yield return ProblemOfQuantity("spec.storage.log.size", spec.Storage.Log?.Size);
        yield return PodExtras.ProblemOf(layout);
        yield return RolloutWindows.ProblemOf(spec);
    }

    /// <summary>Returns the message for the status if a field of the spec is set, but is not a size of at least one
    /// byte that fits into 64 bits; otherwise null.</summary>
    private static string? ProblemOfQuantity(string field, string? text)
    {
        if (text is null)
            return null;
        bool isAmount = QuantityText.Parse(text) is >= 1 and <= long.MaxValue;
        return isAmount ? null : $"{field} is '{text}', but must be a size such as 10Gi.";
    }

    /// <summary>Refuses a small size without a unit, such as "10", because the user has probably forgotten the unit. A
    /// large number counts as a deliberate number of bytes. A cluster that already has members is exempt, because
    /// earlier releases accepted such a size.</summary>
    private static string? ProblemOfUnit(ClusterLayout layout, string field, string? text)
    {
        const long ByteCountMin = 10_000_000;
        bool isMissing = text is not null && char.IsAsciiDigit(text[^1]) &&
            new ExactQuantity(text).ToDecimal() < ByteCountMin;
        return isMissing && layout.Cluster.Status is not { NextMember: > 0 }
            ? $"{field} is '{text}', which has no unit. Use a size such as {text}Gi."
            : null;
    }

    /// <summary>Returns the message for the status if spec.scheduling.affinity, which is free-form JSON, cannot be read
    /// as a Kubernetes affinity; otherwise null.</summary>
    private static string? ProblemOfAffinity(ClusterLayout layout)
    {
        try
        {
            _ = Spread.Affinity(layout);
            return null;
        }
        catch (JsonException exception)
        {
            return $"spec.scheduling.affinity is not a valid affinity: {JsonFaults.Describe(exception)}";
        }
    }

    /// <summary>Checks the endpoints of the running etcd cluster that the operator is to take over. Returns the message
    /// for the status if there are none, or if one is not an HTTP or HTTPS URL; otherwise null.</summary>
    private static string? ProblemOfSource(EtcdSource? source)
    {
        if (source is null)
            return null;
        if (source.Endpoints.Count == 0)
            return "spec.bootstrap.fromEtcd.endpoints is empty. Add at least one client URL.";
        string? wrong = source.Endpoints.FirstOrDefault(each =>
            !Uri.TryCreate(each, UriKind.Absolute, out Uri? url) || url.Scheme is not ("http" or "https"));
        return wrong is null
            ? null
            : $"spec.bootstrap.fromEtcd.endpoints contains '{wrong}'. Use a URL such as http://10.0.0.7:2379.";
    }

    /// <summary>Returns the message for the status if a port's certificate issuer lacks the Secret or the cert-manager
    /// issuer that it needs; otherwise null.</summary>
    private static string? ProblemOfTls(TlsSpec? tls)
    {
        if (tls?.Client is { Issuer: CertificateIssuer.Secret, SecretName: null })
            return "spec.tls.client.secretName is required when the issuer is Secret.";
        if (tls?.Client is { Issuer: CertificateIssuer.CertManager, IssuerRef: null })
            return "spec.tls.client.issuerRef is required when the issuer is CertManager.";
        if (tls?.Peer is { Issuer: CertificateIssuer.CertManager, IssuerRef: null })
            return "spec.tls.peer.issuerRef is required when the issuer is CertManager.";
        return tls?.Peer is { Issuer: CertificateIssuer.Secret, SecretName: null }
            ? "spec.tls.peer.secretName is required when the issuer is Secret."
            : null;
    }
}
