using System.Globalization;
using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Access.Certificates;

/// <summary>Maintains the Secret that members mount while their issuer changes. An issuer's Secret has only that
/// issuer's CA, but members that restart one at a time must trust both CAs. See <see cref="IssuerStep"/> for the steps,
/// and <see cref="Clusters.Planning.Rules.TlsRules"/> for the whole procedure.</summary>
internal sealed class TlsBridge(IKubernetesClient client, TimeProvider clock)
{
    private const string Authorities = "ca.crt";
    private const string ChangedAt = "kvoperator.io/changed-at";

    public static DateTimeOffset TimeOf(V1Secret bridge) =>
        DateTimeOffset.TryParse(bridge.GetAnnotation(ChangedAt), CultureInfo.InvariantCulture, out DateTimeOffset time)
            ? time
            : default;

    /// <param name="issued">The Secret of the issuer in force; null to only read the bridge.</param>
    /// <returns>Null if the issuer does not change.</returns>
    /// <exception cref="CertificatePendingException">The Secret is still the former issuer's.</exception>
    public async Task<V1Secret?> KeepAsync(
        ClusterLayout layout, TlsPort port, V1Secret? issued, CancellationToken cancellationToken)
    {
        TlsState state = layout.TlsState.Of(port);
        if (state.Step == IssuerStep.None && !(state.UsesTls && TlsInForce.HasNewIssuer(layout.Cluster, port)))
            return null;
        string name = layout.BridgeSecretOf(port);
        V1Secret? before = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
        CertificateManager.RefuseForeign(before, layout);
        if (issued is null)
            return before;
        if (state.Step == IssuerStep.Trusting)
            RequireNewIssuer(layout, port, issued);

        Dictionary<string, byte[]> data = DataOf(state.Step, issued, before);
        if (before is not null && data.All(each => before.Text(each.Key) == Encoding.UTF8.GetString(each.Value)))
            return before;
        V1Secret after = before is null
            ? new V1Secret { Metadata = layout.OwnedMetadata(name), Type = "Opaque" }
            : KubernetesJson.Clone(before);
        after.Data = data;
        after.SetAnnotation(ChangedAt, clock.GetUtcNow().ToString("O", CultureInfo.InvariantCulture));
        return before is null
            ? await client.CreateAsync(after, cancellationToken)
            : await client.PatchAsync(before, after, cancellationToken);
    }

    /// <summary>Finds what replaces the former Secret if that was deleted before the change has finished with it: the
    /// bridge, or else the Secret that the spec names now. The latter may have another CA, with which no member could
    /// join. So it is used only once a member is down for lack of the former Secret.</summary>
    /// <returns>Null if the issuer does not change, or if there is no such Secret.</returns>
    public async Task<V1Secret?> FindStandInAsync(
        ClusterLayout layout, TlsPort port, string former, CancellationToken token)
    {
        TlsState state = layout.TlsState.Of(port);
        bool needsFormer = state is { UsesTls: true, Step: IssuerStep.None or IssuerStep.Copying };
        if (!needsFormer || !TlsInForce.HasNewIssuer(layout.Cluster, port))
            return null;
        if (await client.GetAsync<V1Secret>(layout.BridgeSecretOf(port), layout.Namespace, token) is { } bridge)
            return bridge;
        if (!IsAwaited(layout, former))
            return null;

        TlsSpec? wanted = layout.Cluster.Spec.Tls;
        string? name = port == TlsPort.Client ? wanted?.Client?.SecretName : wanted?.Peer?.SecretName;
        return name is null ? null : await client.GetAsync<V1Secret>(name, layout.Namespace, token);
    }

    // Certificates are prepared before a pass reads the pods, so this relies on what the last pass has seen.
    private static bool IsAwaited(ClusterLayout layout, string secret) =>
        (layout.Cluster.Status?.Problems ?? []).Any(problem => problem.Reason == $"Pod{PodProblem.NotStarting}" &&
            problem.Message.Contains($"\"{secret}\" not found", StringComparison.Ordinal));

    private static Dictionary<string, byte[]> DataOf(IssuerStep step, V1Secret issued, V1Secret? before)
    {
        V1Secret start = step <= IssuerStep.Copying ? issued : before ?? issued;
        V1Secret leaf = step == IssuerStep.Trusting ? start : issued;
        (string known, string added) = (start.Text(Authorities), issued.Text(Authorities));
        return new()
        {
            [Authorities] = Encoding.UTF8.GetBytes(
                known.Contains(added, StringComparison.Ordinal) ? known : $"{known.TrimEnd()}\n{added}"),
            ["tls.crt"] = leaf.Data!["tls.crt"],
            ["tls.key"] = leaf.Data["tls.key"],
        };
    }

    // cert-manager overwrites the Secret of the former issuer, and records its own issuer there.
    private static void RequireNewIssuer(ClusterLayout layout, TlsPort port, V1Secret issued)
    {
        (CertificateIssuer kind, IssuerReference? wanted) = port == TlsPort.Client
            ? (layout.Tls!.Client!.Issuer, layout.Tls.Client.IssuerRef)
            : (layout.Tls!.Peer!.Issuer, layout.Tls.Peer.IssuerRef);
        string? issuer = issued.GetAnnotation(CertManagerIssuer.IssuerName);
        if (kind == CertificateIssuer.CertManager && issuer != wanted!.Name)
            throw new CertificatePendingException($"cert-manager to issue {issued.Name()} with {wanted.Name}");
    }
}
