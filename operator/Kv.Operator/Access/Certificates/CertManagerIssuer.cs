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
    /// <summary>On a Secret: the issuer with which cert-manager has written it.</summary>
    public const string IssuerName = "cert-manager.io/issuer-name";

    private static readonly string[] Usages = ["digital signature", "server auth", "client auth"];

    /// <summary>Creates or updates a Certificate.</summary>
    /// <param name="secret">The name of both the Secret and the Certificate.</param>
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
        V1Certificate? there = await client.GetAsync<V1Certificate>(secret, layout.Namespace, cancellationToken);
        if (there is not null && there.GetAnnotation(Names.ClusterUid) != layout.Uid)
        {
            throw new BlockedException(
                BlockReason.ForeignObject,
                $"The Certificate {secret} already exists and does not belong to this cluster. " +
                "Delete it, or give the KvCluster another name.");
        }

        if (there is null)
            UserSecretGuard.Refuse(await client.GetAsync<V1Secret>(secret, layout.Namespace, cancellationToken));
        string name = await ChooseNameAsync(layout, secret, subject, there, cancellationToken);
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

    /// <summary>Deletes the Certificates of the ports that have left cert-manager, which would otherwise overwrite the
    /// new issuer's Secrets. They can be left only from a change of issuer, or from before TLS was turned off.
    /// </summary>
    /// <param name="holdsUsers">Whether clients must keep their certificates for now.</param>
    public async Task ReleaseAsync(ClusterLayout layout, bool holdsUsers, CancellationToken cancellationToken)
    {
        static bool IsChanging(TlsState state) => state.Step != IssuerStep.None || !state.UsesTls;

        List<(string Name, CertificateIssuer Issuer)> left = [];
        if (layout.Tls?.Peer is { Issuer: not CertificateIssuer.CertManager } peer && IsChanging(layout.TlsState.Peer))
            left.Add(($"{layout.Name}-peer-tls", peer.Issuer));
        if (layout.Tls?.Client is { Issuer: not CertificateIssuer.CertManager } tls &&
            IsChanging(layout.TlsState.Client))
        {
            string[] ofUsers = holdsUsers ? [] : [layout.UserTlsSecret, .. layout.Users.Select(layout.TlsSecretOf)];
            left.AddRange(ofUsers.Prepend($"{layout.Name}-client-tls").Select(name => (name, tls.Issuer)));
        }

        foreach ((string name, CertificateIssuer issuer) in left)
        {
            // If the spec names the Secret itself, nothing else may renew it.
            bool isNamed = issuer == CertificateIssuer.Secret &&
                (name == layout.ClientTlsSecret || name == layout.PeerTlsSecret);
            if (isNamed || await FindOwnAsync(layout, name, cancellationToken) is not { } certificate)
                continue;

            // The Secret comes first, because only the Certificate shows that it is this cluster's.
            await client.ModifyAsync<V1Secret>(
                name, layout.Namespace, secret => TakeOver(layout, secret), cancellationToken);
            await client.DeleteAsync(certificate, cancellationToken);
        }
    }

    /// <summary>cert-manager's explanation of why the Secret does not exist yet.</summary>
    public async Task<string> WhyNotAsync(ClusterLayout layout, string secret, CancellationToken cancellationToken)
    {
        V1Certificate? asked = await client.GetAsync<V1Certificate>(secret, layout.Namespace, cancellationToken);
        string? said = asked?.Status.Conditions?.FirstOrDefault(
            each => each is { Type: "Ready", Status: "False" })?.Message;
        return string.IsNullOrEmpty(said) ? "" : $" ({said.TrimEnd('.')})";
    }

    private async Task<V1Certificate?> FindOwnAsync(
        ClusterLayout layout, string name, CancellationToken cancellationToken)
    {
        try
        {
            V1Certificate? there = await client.GetAsync<V1Certificate>(name, layout.Namespace, cancellationToken);
            return there?.GetAnnotation(Names.ClusterUid) == layout.Uid ? there : null;
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            return null; // An operator without these permissions has created no Certificate.
        }
    }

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

    /// <summary>Changes to the host name only if the issuer has refused the usual name and never issued it, because a
    /// common name may be an etcd user.</summary>
    private async Task<string> ChooseNameAsync(
        ClusterLayout layout,
        string secret,
        CommonName subject,
        V1Certificate? there,
        CancellationToken cancellationToken)
    {
        if (subject.Usual == subject.AsHostName || there?.Spec.CommonName == subject.AsHostName)
            return subject.AsHostName;
        bool isRefused = there?.Status.Conditions?.Any(each => each is { Type: "Issuing", Status: "False" } &&
            each.Message?.Contains(subject.Usual, StringComparison.Ordinal) == true) == true;
        if (there is not null && !isRefused)
            return subject.Usual;

        // The Secret outlives a deleted cluster, whose volumes and users may be resumed.
        string? issued = NameIn(await client.GetAsync<V1Secret>(secret, layout.Namespace, cancellationToken));
        bool mayChange = isRefused && issued is null && !layout.Users.Contains(subject.AsHostName);
        return mayChange || issued == subject.AsHostName ? subject.AsHostName : subject.Usual;
    }

    private static string? NameIn(V1Secret? secret)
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
