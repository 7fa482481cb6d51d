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

/// <summary>Maintains the bridge, which is the temporary Secret that members mount while the issuer of their
/// certificates changes. An issuer's own Secret has only that issuer's CA, but members that restart one at a time must
/// trust both CAs. See <see cref="IssuerStep"/> for the steps, and <see cref="Clusters.Planning.Rules.TlsRules"/> for
/// the whole procedure.</summary>
internal sealed class TlsBridge(IKubernetesClient client, TimeProvider clock)
{
    private const string Authorities = "ca.crt";
    private const string ChangedAt = "kvoperator.io/changed-at";

    public static DateTimeOffset TimeOf(V1Secret bridge) =>
        DateTimeOffset.TryParse(bridge.GetAnnotation(ChangedAt), CultureInfo.InvariantCulture, out DateTimeOffset time)
            ? time
            : default;

    /// <summary>Creates or updates a port's bridge for the present step.</summary>
    /// <param name="issued">The Secret of the present step's issuer. If this is null, the bridge is only read.</param>
    /// <returns>Null if the port's issuer is not changing, or if the bridge is only read and does not exist.</returns>
    /// <exception cref="CertificatePendingException">cert-manager has not yet written the Secret with the new
    /// issuer.</exception>
    public async Task<V1Secret?> KeepAsync(
        ClusterLayout layout, TlsPort port, V1Secret? issued, CancellationToken cancellationToken)
    {
        TlsState state = layout.TlsState.Of(port);
        bool isChanging =
            state.Step != IssuerStep.None || (state.UsesTls && TlsInForce.HasNewIssuer(layout.Cluster, port));
        if (!isChanging)
            return null;
        string name = layout.BridgeSecretOf(port);
        V1Secret? before = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
        TlsSecrets.RefuseForeign(before, layout);
        if (issued is null)
            return before;

        // In the step Trusting, the bridge gains the new issuer's CA, so the Secret must really be the new issuer's.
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

    /// <summary>Finds a stand-in for the former issuer's Secret, if that was deleted while the change still needs it.
    /// The first choice is the bridge, and the second is the Secret that the spec names now. The second may have
    /// another CA, with which a restarted member could not join the others, so it is used only once a member is already
    /// down for lack of the former Secret.</summary>
    /// <param name="former">The name of the deleted Secret.</param>
    /// <returns>Null if no change of issuer needs the former Secret, or if no stand-in can be used.</returns>
    public async Task<V1Secret?> FindStandInAsync(
        ClusterLayout layout, TlsPort port, string former, CancellationToken token)
    {
        TlsState state = layout.TlsState.Of(port);

        // The former Secret is needed only before the change begins, and in its first step, which copies that Secret to
        // the bridge.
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

    /// <summary>Whether a member's pod cannot start because the named Secret is missing. The answer comes from the
    /// problems that the last pass wrote to the status, because certificates are prepared before a pass reads the
    /// pods.</summary>
    private static bool IsAwaited(ClusterLayout layout, string secret) =>
        (layout.Cluster.Status?.Problems ?? []).Any(problem => problem.Reason == $"Pod{PodProblem.NotStarting}" &&
            problem.Message.Contains($"\"{secret}\" not found", StringComparison.Ordinal));

    /// <summary>Returns the bridge's data, which starts as a copy of the old issuer's Secret. It then gains the new
    /// issuer's CA, and only after that the new certificate and key.</summary>
    /// <param name="issued">The Secret of the issuer that applies in this step.</param>
    /// <param name="before">The existing bridge Secret; null if there is none yet.</param>
    private static Dictionary<string, byte[]> DataOf(IssuerStep step, V1Secret issued, V1Secret? before)
    {
        // "start" supplies the CAs that are trusted so far, and "leaf" supplies the certificate and key.
        V1Secret start = step <= IssuerStep.Copying ? issued : before ?? issued;
        V1Secret leaf = step == IssuerStep.Trusting ? start : issued;
        string trusted = start.Text(Authorities);
        string added = issued.Text(Authorities);
        string bundle = trusted.Contains(added, StringComparison.Ordinal) ? trusted : $"{trusted.TrimEnd()}\n{added}";
        return new()
        {
            [Authorities] = Encoding.UTF8.GetBytes(bundle),
            ["tls.crt"] = leaf.Data!["tls.crt"],
            ["tls.key"] = leaf.Data["tls.key"],
        };
    }

    /// <summary>Throws if cert-manager is the new issuer, but has not written the Secret yet. Only its annotation shows
    /// that, because cert-manager overwrites the former issuer's Secret.</summary>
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
