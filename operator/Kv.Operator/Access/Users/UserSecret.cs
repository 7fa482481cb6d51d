using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Access.Revocation;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Configuration.Times;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Access.Users;

/// <summary>Writes and renews the Secret of a KvUser. The Secret holds the only copy of the password, so it must be
/// written before the etcd user gets that password.</summary>
internal sealed partial class UserSecret(
    IKubernetesClient client, ClusterLayout layout, V1KvUser user, RegisterSecret certificates)
{
    private const string Password = "password";
    private const string Certificate = "tls.crt";
    private const string PrivateKey = "tls.key";
    private const string IssuedAt = "kvoperator.io/issued-at";

    private static readonly string[] UsualKeys =
        ["endpoints", "hosts", "username", Password, "ca.crt", Certificate, PrivateKey];

    private V1Secret? _found;
    private bool _hadPassword;

    /// <summary>Whether the Secret that <see cref="LoadAsync"/> has found holds a password or a certificate.</summary>
    public bool HasCredentials => OldPassword.Length > 0 || OldCertificate.Certificate.Length > 0;

    /// <summary>Whether the Secret already holds the kind of credentials that lets a client connect.</summary>
    public bool AdmitsClient => NeedsCertificate ? OldCertificate.Certificate.Length > 0 : HasCredentials;

    /// <summary>Whether the Secret could get a client certificate whose common name is the etcd user's name, and which
    /// therefore logs in as that user.</summary>
    public bool MayNameUser => NeedsCertificate && user.Spec.Login != UserLoginKind.Password;

    private static string[] RenewalAnnotations { get; } = [Names.RenewCertificate, Names.RenewPassword];

    public bool NeedsCertificate => layout.Tls?.Client is { RequireClientCertificate: true };

    private string OldPassword => _found.Text(_found?.GetAnnotation(Names.PasswordKey) ?? KeyOf(Password));

    private IssuedCertificate OldCertificate => new(_found.Text(KeyOf(Certificate)), _found.Text(KeyOf(PrivateKey)));

    /// <summary>Whether the user logs in with a password. Unless spec.login decides, a user gets a password if the
    /// cluster requires no client certificates. The user also keeps an existing password when the cluster begins to
    /// require certificates, because clients use that password.</summary>
    private bool HasPassword =>
        user.Spec.Login is { } login ? login == UserLoginKind.Password : !NeedsCertificate || _hadPassword;

    /// <summary>Returns a text that changes whenever the KvUser's spec changes, or an annotation requests new
    /// credentials, so that the KvUser is checked again.</summary>
    public static string WishOf(V1KvUser user) =>
        $"{user.Generation()} {string.Join(' ', RenewalAnnotations.Select(request => user.GetAnnotation(request)))}";

    public static string NameOf(V1KvUser user) => user.Spec.Secret.Name ?? user.Name();

    public static string NamespaceOf(V1KvUser user) => user.Spec.Secret.NamespaceName ?? user.Namespace() ?? "";

    public static bool BelongsTo(V1Secret secret, V1KvUser user) => secret.GetAnnotation(Names.User) == IdOf(user);

    /// <summary>Clears a Secret that a backup tool copied from another namespace. The copy has the original cluster's
    /// address and credentials, so this must not wait until the new cluster is available.</summary>
    public static async Task EmptyCopyAsync(
        IKubernetesClient client, V1KvUser user, CancellationToken cancellationToken)
    {
        try
        {
            // Reading the Secret has the side effect of emptying it if it is such a copy.
            if (NamespaceOf(user) == user.Namespace())
                await ReadAsync(client, user, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            // The refusal is ignored here. The KvUser's status reports it once the cluster has a working member, when
            // the Secret is written.
        }
    }

    /// <summary>Whether the Secret that the KvUser wants exists, and belongs to something else; false if the operator
    /// may not read it.</summary>
    public static async Task<bool> IsTakenAsync(IKubernetesClient client, V1KvUser user, CancellationToken token)
    {
        try
        {
            V1Secret? found = await client.GetAsync<V1Secret>(NameOf(user), NamespaceOf(user), token);
            return found is not null && !BelongsTo(found, user);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            return false;
        }
    }

    /// <summary>Reads the KvUser's Secret. Call this method before the other instance members.</summary>
    /// <exception cref="UserProblemException">The Secret cannot be written as the spec asks.</exception>
    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        CheckSpec();
        await CheckNamespaceAsync(cancellationToken);
        V1Secret? found = await ReadAsync(client, user, cancellationToken);
        if (found is null && IsReserved())
        {
            throw new UserProblemException(
                "InvalidSpec",
                $"The Secret name {NameOf(user)} is reserved for the cluster {layout.Name}. " +
                "Create the KvUser with another spec.secret.name.");
        }

        if (found is not null && !BelongsTo(found, user))
        {
            throw new UserProblemException(
                "SecretExists",
                $"The Secret {NameOf(user)} already exists and does not belong to this KvUser. " +
                "Delete it, or create the KvUser with another spec.secret.name.");
        }

        // Kubernetes may not have removed the Secret of a deleted KvUser with the same name yet.
        _found = found;
        if (found?.OwnerReferences()?.Any(owner => owner.Kind == ResourceKinds.User && owner.Uid != user.Uid()) == true)
            await DeleteAsync(cancellationToken);

        // The annotation names the data key under which the password was last stored, and is absent without a password.
        // It outlasts the password in the Secret until the store has revoked that password (ForgetPasswordAsync).
        _hadPassword = _found?.GetAnnotation(Names.PasswordKey) is not null;
    }

    public async Task DeleteAsync(CancellationToken cancellationToken)
    {
        if (_found is not null)
            await client.DeleteAsync(_found, cancellationToken);
        _found = null;
    }

    /// <summary>Creates or updates the KvUser's Secret, and renews the password or certificate if that is
    /// due.</summary>
    /// <param name="isTolerated">Whether the user keeps credentials although nothing enforces its permissions.</param>
    /// <returns>The password, if any; whether it is new; whether the Secret had one before; and when the credentials
    /// were made.</returns>
    /// <exception cref="UserProblemException">No certificate can be issued.</exception>
    public async Task<(string? Password, bool IsRenewed, bool HadPassword, DateTimeOffset IssuedAt)> KeepAsync(
        UserIssuer issuer, bool isTolerated, DateTimeOffset now, CancellationToken cancellationToken)
    {
        bool isDated = DateTimeOffset.TryParse(
            _found?.GetAnnotation(IssuedAt), CultureInfo.InvariantCulture, out DateTimeOffset issuedAt);
        bool isTooOld = !isDated || now - issuedAt >= DurationText.Parse(user.Spec.RenewAfter);

        string? password = null;
        if (HasPassword)
        {
            bool needsNewPassword = isTooOld || IsRequested(Names.RenewPassword) || OldPassword.Length == 0;
            password = needsNewPassword ? GeneratedLogins.NewPassword() : OldPassword;
        }

        var records = new UserCertificates(certificates, user, now) { IsTolerated = isTolerated };
        IssuedCertificate? certificate = null;
        if (NeedsCertificate)
        {
            string? commonName = HasPassword ? null : EtcdUser.NameOf(user);
            certificate = await records.KeepAsync(
                issuer, OldCertificate, commonName, isTooOld, IsRequested(Names.RenewCertificate), cancellationToken);
        }

        // The issue time follows the credential that identifies the user: the password, or else the certificate.
        bool hasNewLogin = HasPassword ? password != OldPassword : certificate != OldCertificate;
        if (hasNewLogin)
            issuedAt = DateTimeOffset.FromUnixTimeSeconds(now.ToUnixTimeSeconds());

        try
        {
            await WriteAsync(Build(_found, DataOf(password, certificate, issuer.Bundle), issuedAt), cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            await records.ForgetNewAsync(cancellationToken);
            throw;
        }

        if (certificate is not null)
            await records.NoteDeliveredAsync(certificate, cancellationToken);
        return (password, password != OldPassword, _hadPassword, issuedAt);
    }

    /// <summary>Removes the note that the user had a password from the KvUser's Secret. Call this method only once the
    /// store no longer accepts that password, because the note makes later passes repeat a failed revocation.</summary>
    public Task ForgetPasswordAsync(CancellationToken cancellationToken) =>
        client.ModifyAsync<V1Secret>(
            NameOf(user),
            NamespaceOf(user),
            secret => BelongsTo(secret, user) && secret.Metadata.Annotations!.Remove(Names.PasswordKey),
            cancellationToken);

    /// <summary>An annotation of the KvUser requests a renewal until its value has been copied to the Secret.</summary>
    private bool IsRequested(string annotation) =>
        user.GetAnnotation(annotation) is { } asked && asked != _found?.GetAnnotation(annotation);

    private async Task WriteAsync(V1Secret wanted, CancellationToken cancellationToken)
    {
        if (_found is null)
            await client.CreateAsync(wanted, cancellationToken);
        else if (KubernetesJson.Serialize(_found) != KubernetesJson.Serialize(wanted))
            await client.PatchAsync(_found, wanted, cancellationToken);
    }

    private static string IdOf(V1KvUser user) => $"{user.Namespace()}/{user.Name()}";

    /// <summary>Reads the KvUser's Secret; null if it does not exist. A backup tool's copy from another namespace is
    /// first taken over by <see cref="TryTakeCopy"/>.</summary>
    private static Task<V1Secret?> ReadAsync(
        IKubernetesClient client, V1KvUser user, CancellationToken cancellationToken) =>
        client.ModifyAsync<V1Secret>(
            NameOf(user), NamespaceOf(user), secret => TryTakeCopy(secret, user), cancellationToken);

    /// <summary>Empties the Secret and assigns it to the KvUser, if it is a backup tool's copy of the Secret of a
    /// KvUser with the same name in another namespace. Returns whether the Secret was changed.</summary>
    private static bool TryTakeCopy(V1Secret secret, V1KvUser user)
    {
        // The operator notes on each Secret the namespace in which it wrote the Secret, so another namespace shows a
        // copy. Without that note, the label that Velero puts on restored objects shows it.
        bool isCopy = secret.GetAnnotation(Names.WrittenIn) is { } home
            ? home != secret.Namespace()
            : secret.GetLabel(Names.VeleroRestore) is not null;
        if (!isCopy || BelongsTo(secret, user))
            return false;
        string? originalUserName = secret.GetAnnotation(Names.User)?.Split('/')[^1];
        if (originalUserName != user.Name())
            return false;
        secret.Data = null;
        secret.SetAnnotation(Names.User, IdOf(user));
        return true;
    }

    /// <summary>Whether the KvUser's Secret would have a name that the cluster needs for one of its own
    /// Secrets.</summary>
    private bool IsReserved()
    {
        string[] names =
        [
            .. GeneratedLogins.Secrets(layout), layout.AuthoritySecret, layout.ClientTlsSecret, layout.PeerTlsSecret,
            layout.UserTlsSecret, .. layout.Users.Select(layout.TlsSecretOf), layout.IdentitySecret,
            layout.BridgeSecretOf(TlsPort.Client), layout.BridgeSecretOf(TlsPort.Peer), certificates.Name,
            layout.Name + Names.SourceCertificatesSuffix, layout.Name + Names.SnapshotFilesSuffix,
        ];
        return NamespaceOf(user) == layout.Namespace && names.Contains(NameOf(user));
    }

    /// <summary>Returns the name that a data key has in this Secret, because spec.secret.keys can rename the usual
    /// keys.</summary>
    private string KeyOf(string usual) =>
        user.Spec.Secret.Keys is { } keys && keys.TryGetValue(usual, out string? other) ? other : usual;

    /// <summary>Returns the data of the KvUser's Secret: the cluster's address, the user name, and those credentials
    /// that are not null, each under the key name that the spec asks for.</summary>
    /// <param name="bundle">The CA certificates that the client must trust; null without TLS.</param>
    private Dictionary<string, byte[]> DataOf(string? password, IssuedCertificate? certificate, string? bundle)
    {
        string host = $"{layout.ClientService}.{layout.Namespace}.svc:{ClusterLayout.ClientPort}";

        // The values are in the same order as the key names in UsualKeys.
        string?[] values =
        [
            $"{layout.ClientScheme}://{host}", host, EtcdUser.NameOf(user), password, bundle,
            certificate?.Certificate, certificate?.Key,
        ];
        return UsualKeys.Select(KeyOf).Zip(values).Where(entry => entry.Second is not null)
            .OrderBy(entry => entry.First, StringComparer.Ordinal)
            .ToDictionary(entry => entry.First, entry => Encoding.UTF8.GetBytes(entry.Second!));
    }

    /// <summary>Builds the wanted Secret. It starts from the existing Secret, if there is one, so that the labels and
    /// annotations of other tools are kept.</summary>
    private V1Secret Build(V1Secret? found, Dictionary<string, byte[]> data, DateTimeOffset issuedAt)
    {
        V1Secret secret = found is not null ? KubernetesJson.Clone(found) : new V1Secret
        {
            Metadata = new V1ObjectMeta
            {
                Name = NameOf(user),
                NamespaceProperty = NamespaceOf(user),
                Labels = new Dictionary<string, string> { [Names.ManagedBy] = Names.FieldManager },
            },
            Type = "Opaque",
        };
        if (!HasData(found, data))
            secret.Data = data;

        secret.SetAnnotation(Names.User, IdOf(user));
        secret.SetAnnotation(Names.WrittenIn, NamespaceOf(user));
        secret.SetAnnotation(IssuedAt, issuedAt.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z");

        // Copying the KvUser's requests for new credentials to the Secret marks those requests as handled.
        foreach (string request in RenewalAnnotations.Where(each => user.GetAnnotation(each) is not null))
            secret.SetAnnotation(request, user.GetAnnotation(request));
        if (HasPassword)
            secret.SetAnnotation(Names.PasswordKey, KeyOf(Password));
        if (NamespaceOf(user) == user.Namespace() && !secret.IsOwnedBy(user))
            secret.Metadata.OwnerReferences = [user.MakeOwnerReference()];
        return secret;
    }

    /// <summary>Whether the Secret exists, and has exactly the given keys and values.</summary>
    private static bool HasData(V1Secret? secret, Dictionary<string, byte[]> data)
    {
        if (secret?.Data is not { } held || held.Count != data.Count)
            return false;
        return data.All(entry => held.TryGetValue(entry.Key, out byte[]? bytes) && bytes.SequenceEqual(entry.Value));
    }

    /// <summary>Throws <see cref="UserProblemException"/> if the KvUser's spec cannot be carried out: it renames the
    /// Secret's keys in an invalid way, or asks for a login by certificate in a cluster that requires no
    /// certificates.</summary>
    private void CheckSpec()
    {
        IDictionary<string, string> keys = user.Spec.Secret.Keys ?? new Dictionary<string, string>();
        string? problem = null;
        if (keys.Keys.Except(UsualKeys).FirstOrDefault() is { } unknown)
            problem = $"spec.secret.keys renames '{unknown}', which is none of {string.Join(", ", UsualKeys)}.";
        else if (keys.Values.FirstOrDefault(name => !ValidKey().IsMatch(name)) is { } invalid)
            problem = $"'{invalid}' in spec.secret.keys cannot be the key of a Secret.";
        else if (UsualKeys.CountBy(KeyOf).FirstOrDefault(each => each.Value > 1).Key is { } twice)
            problem = $"spec.secret.keys gives two keys the name {twice}.";
        else if (!HasPassword && !NeedsCertificate)
            problem = "A login with a certificate needs spec.tls.client.requireClientCertificate in the cluster.";
        if (problem is not null)
            throw new UserProblemException("InvalidSpec", problem);
    }

    /// <summary>Checks that the KvUser may have its Secret in another namespace, and adds the finalizer that deletes
    /// such a Secret. The cluster must list the target namespace, and that namespace must accept Secrets from the
    /// cluster's namespace. Otherwise the owner of any cluster could create Secrets in every namespace.</summary>
    private async Task CheckNamespaceAsync(CancellationToken cancellationToken)
    {
        string target = NamespaceOf(user);
        if (target == layout.Namespace)
            return;
        if (layout.Spec.Auth?.SecretNamespaces?.Contains(target) != true)
        {
            throw new UserProblemException(
                "NotAllowed", $"spec.auth.secretNamespaces of the cluster {layout.Name} does not list {target}.");
        }

        V1Namespace? targetNamespace = await client.GetAsync<V1Namespace>(target, cancellationToken: cancellationToken);
        string? accepted = targetNamespace?.GetAnnotation(Names.SecretsFrom);
        string[] sources = accepted?.Split(',', StringSplitOptions.TrimEntries) ?? [];
        if (!sources.Contains(layout.Namespace))
        {
            throw new UserProblemException(
                "NotAllowed",
                $"The namespace {target} must exist and accept the Secret: " +
                $"kubectl annotate namespace {target} {Names.SecretsFrom}={layout.Namespace} " +
                $"--field-manager=kv-admin -n {target}");
        }

        // An owner reference cannot cross namespaces, so a finalizer deletes the Secret.
        if (!user.HasFinalizer(Names.UserFinalizer))
        {
            V1KvUser changed = KubernetesJson.Clone(user);
            changed.Metadata.Finalizers = [.. user.Metadata.Finalizers ?? [], Names.UserFinalizer];
            user.Metadata = (await client.PatchAsync(user, changed, cancellationToken)).Metadata;
        }
    }

    [GeneratedRegex(Patterns.SecretKey)]
    private static partial Regex ValidKey();
}
