using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Models;
using Kv.Client.Tls;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Access.Certificates;

/// <summary>Requests certificates from cert-manager. The operator writes Certificate objects and reads the resulting
/// Secrets like user-provided ones. cert-manager handles renewal.</summary>
internal sealed class CertManagerIssuer(IKubernetesClient client)
{
    /// <summary>The annotation in which cert-manager records which issuer has signed the certificate in a
    /// Secret.</summary>
    public const string IssuerName = "cert-manager.io/issuer-name";

    private static readonly string[] Usages = ["digital signature", "server auth", "client auth"];

    /// <summary>Creates or updates the Certificate for a Secret, and does not wait for the Secret.</summary>
    /// <param name="secret">The name of both the Secret and the Certificate.</param>
    /// <param name="names">The host names and IP addresses for which the certificate must be valid.</param>
    /// <exception cref="BlockedException">cert-manager is not installed, or a Certificate with that name has another
    /// owner.</exception>
    public async Task AskAsync(
        ClusterLayout layout,
        string secret,
        CommonName subject,
        IReadOnlyList<string> names,
        IssuerReference issuer,
        CancellationToken cancellationToken)
    {
        V1Certificate? existing = await client.GetAsync<V1Certificate>(secret, layout.Namespace, cancellationToken);
        if (existing is not null && existing.GetAnnotation(Names.ClusterUid) != layout.Uid)
        {
            throw new BlockedException(
                BlockReason.ForeignObject,
                $"The Certificate {secret} already exists and does not belong to this cluster. " +
                "Delete it, or give the KvCluster another name.");
        }

        // cert-manager would overwrite an existing Secret, so a Secret that holds a KvUser's credentials is refused.
        if (existing is null)
            UserSecretGuard.Refuse(await client.GetAsync<V1Secret>(secret, layout.Namespace, cancellationToken));
        string name = await ChooseNameAsync(layout, secret, subject, existing, cancellationToken);
        try
        {
            await client.ApplyAsync(Build(layout, secret, name, names, issuer), Names.FieldManager, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsNotFound)
        {
            throw new BlockedException(
                BlockReason.CertManagerMissing,
                "The Certificate CRD is not installed. Install cert-manager, or choose another issuer in spec.tls.");
        }
    }

    /// <summary>Deletes the Certificates of the ports whose issuer is no longer cert-manager, which would otherwise
    /// overwrite the new issuer's Secrets. They can be left over only during a change of issuer, or while a port does
    /// not use TLS, so they are looked for only then.</summary>
    /// <param name="holdsUsers">Whether the clients must keep their certificates, and so their Certificate objects, for
    /// now.</param>
    public async Task ReleaseAsync(ClusterLayout layout, bool holdsUsers, CancellationToken cancellationToken)
    {
        // Step is the present step of a change from one certificate issuer to another.
        static bool IsChanging(TlsState state) => state.Step != IssuerStep.None || !state.UsesTls;

        List<(string Name, CertificateIssuer Issuer)> leftovers = [];
        if (layout.Tls?.Peer is { Issuer: not CertificateIssuer.CertManager } peer && IsChanging(layout.TlsState.Peer))
            leftovers.Add(($"{layout.Name}-peer-tls", peer.Issuer));
        if (layout.Tls?.Client is { Issuer: not CertificateIssuer.CertManager } tls &&
            IsChanging(layout.TlsState.Client))
        {
            string[] clientSecrets =
                holdsUsers ? [] : [layout.UserTlsSecret, .. layout.Users.Select(layout.TlsSecretOf)];
            leftovers.AddRange(clientSecrets.Prepend($"{layout.Name}-client-tls").Select(name => (name, tls.Issuer)));
        }

        foreach ((string name, CertificateIssuer issuer) in leftovers)
        {
            // A Certificate stays if the spec names its Secret as a user-provided Secret, because there may be nothing
            // else that renews that Secret.
            bool isNamed = issuer == CertificateIssuer.Secret &&
                (name == layout.ClientTlsSecret || name == layout.PeerTlsSecret);
            if (isNamed || await FindOwnAsync(layout, name, cancellationToken) is not { } certificate)
                continue;

            // The Secret is taken over before the Certificate is deleted, because only the Certificate shows that the
            // Secret belongs to this cluster.
            await client.ModifyAsync<V1Secret>(
                name, layout.Namespace, secret => TakeOver(layout, secret), cancellationToken);
            await client.DeleteAsync(certificate, cancellationToken);
        }
    }

    /// <summary>Returns cert-manager's reason for a missing Secret, in parentheses for a message; empty if it gives
    /// none.</summary>
    public async Task<string> WhyNotAsync(ClusterLayout layout, string secret, CancellationToken cancellationToken)
    {
        V1Certificate? certificate = await client.GetAsync<V1Certificate>(secret, layout.Namespace, cancellationToken);
        string? explanation = certificate?.Status.Conditions?.FirstOrDefault(
            each => each is { Type: "Ready", Status: "False" })?.Message;
        return string.IsNullOrEmpty(explanation) ? "" : $" ({explanation.TrimEnd('.')})";
    }

    /// <summary>Returns the named Certificate if it belongs to this cluster; otherwise null.</summary>
    private async Task<V1Certificate?> FindOwnAsync(
        ClusterLayout layout, string name, CancellationToken cancellationToken)
    {
        try
        {
            V1Certificate? existing = await client.GetAsync<V1Certificate>(name, layout.Namespace, cancellationToken);
            return existing?.GetAnnotation(Names.ClusterUid) == layout.Uid ? existing : null;
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            // An operator that may not read Certificates cannot have created any.
            return null;
        }
    }

    /// <summary>Makes the cluster the owner of a Secret that cert-manager has written, so that the operator's own CA
    /// may write it after a change of issuer. Returns false, and changes nothing, if the Secret belongs to a KvUser.
    /// </summary>
    private static bool TakeOver(ClusterLayout layout, V1Secret secret)
    {
        if (UserSecretGuard.ProblemOf(secret) is not null)
            return false;
        foreach ((string key, string value) in layout.Labels())
            secret.SetLabel(key, value);
        secret.SetAnnotation(Names.ClusterUid, layout.Uid);
        secret.Metadata.Annotations!.Remove(IssuerName);
        secret.Metadata.OwnerReferences = [layout.Cluster.MakeOwnerReference()];
        return true;
    }

    /// <summary>Chooses a Certificate's <see cref="CommonName"/>. An issued name must not change, so the host name is
    /// chosen only if it is in use already, or if the issuer has refused the usual name and has issued nothing yet.
    /// </summary>
    /// <param name="existing">The Certificate object as it is now; null if there is none yet.</param>
    private async Task<string> ChooseNameAsync(
        ClusterLayout layout,
        string secret,
        CommonName subject,
        V1Certificate? existing,
        CancellationToken cancellationToken)
    {
        if (subject.Usual == subject.AsHostName || existing?.Spec.CommonName == subject.AsHostName)
            return subject.AsHostName;
        bool RefusesUsualName(V1Condition condition) => condition is { Type: "Issuing", Status: "False" } &&
            condition.Message?.Contains(subject.Usual, StringComparison.Ordinal) == true;
        bool isRefused = existing?.Status.Conditions?.Any(RefusesUsualName) == true;
        if (existing is not null && !isRefused)
            return subject.Usual;

        // The Secret may have a certificate although no Certificate object exists, because the Secret outlives a
        // deleted cluster. Its common name is kept, because that cluster's volumes and etcd users may be in use again.
        string? issuedName = CommonNameIn(await client.GetAsync<V1Secret>(secret, layout.Namespace, cancellationToken));
        bool mayChange = isRefused && issuedName is null && !layout.Users.Contains(subject.AsHostName);
        return mayChange || issuedName == subject.AsHostName ? subject.AsHostName : subject.Usual;
    }

    /// <summary>Returns null if the Secret, a readable certificate or the name is missing.</summary>
    private static string? CommonNameIn(V1Secret? secret)
    {
        if (secret?.Data is not { } data || !data.TryGetValue("tls.crt", out byte[]? pem))
            return null;
        try
        {
            using var certificate = X509Certificate2.CreateFromPem(Encoding.UTF8.GetString(pem));
            return CertificateNames.CommonName(certificate);
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    /// <summary>Builds a Certificate for server and client authentication, with a new ECDSA key at each renewal.
    /// </summary>
    /// <param name="secret">The name of both the Certificate and the Secret that cert-manager writes.</param>
    /// <param name="subject">The certificate's common name.</param>
    private static V1Certificate Build(
        ClusterLayout layout,
        string secret,
        string subject,
        IReadOnlyList<string> names,
        IssuerReference issuer)
    {
        string[] addresses = [.. names.Where(name => IPAddress.TryParse(name, out _))];
        return new V1Certificate
        {
            Metadata = layout.OwnedMetadata(secret),
            Spec = new CertificateSpec
            {
                SecretName = secret,
                CommonName = subject,
                DnsNames = names.Count > addresses.Length ? [.. names.Except(addresses)] : null,
                IpAddresses = addresses.Length > 0 ? addresses : null,
                Usages = Usages,
                Duration = $"{AuthorityPlan.LeafLife.TotalHours:0}h0m0s",
                PrivateKey = new CertificatePrivateKey { Algorithm = "ECDSA", Size = 256, RotationPolicy = "Always" },
                IssuerRef = issuer,
            },
        };
    }
}
