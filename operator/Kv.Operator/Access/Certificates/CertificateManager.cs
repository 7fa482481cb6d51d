using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Access.Certificates;

/// <summary>Maintains the certificate Secrets: a CA that only the operator reads, and leaf certificates that pods
/// mount. Members reload changed certificates without a restart. Secrets provided by users are never modified.
/// </summary>
public sealed class CertificateManager(IKubernetesClient client, TimeProvider clock) : ICertificateManager
{
    private const string CertificateKey = "tls.crt";
    private const string PrivateKey = "tls.key";
    private const string AuthorityKey = "ca.crt";
    private const string StepKey = "step-at";

    /// <summary>Istio's sidecar forwards incoming connections from this address. Members check a peer's source address
    /// against its certificate. Like localhost, the address is usable only inside the member's own pod.</summary>
    private const string SidecarAddress = "127.0.0.6";

    /// <summary>How long validated Secrets are cached while the cluster is changing.</summary>
    private static readonly TimeSpan RecheckAfter = TimeSpan.FromSeconds(30);

    /// <summary>How long validated Secrets are cached for a stable cluster. This is long because there may be many
    /// clusters, each with several Secrets. If a deleted or replaced Secret breaks pod starts or the operator's calls,
    /// the cluster no longer counts as stable.</summary>
    private static readonly TimeSpan RecheckAtRestAfter = TimeSpan.FromMinutes(10);

    private readonly CertManagerIssuer _certManager = new(client);
    private readonly TlsBridge _bridge = new(client, clock);
    private readonly ConcurrentDictionary<string, Checked> _checked = new();

    /// <summary>The delay between the steps of a CA rotation.</summary>
    public TimeSpan Settling { get; init; } = AuthorityPlan.DefaultSettling;

    // Recheck often enough that a rotation step is late by at most half its delay.
    private TimeSpan Recheck => Settling / 2 < RecheckAfter ? Settling / 2 : RecheckAfter;

    public async Task<ClusterCertificates> PrepareAsync(
        ClusterLayout layout, bool mayChange, CancellationToken cancellationToken)
    {
        TlsSpec? tls = layout.Tls;
        if (tls is null)
            return ClusterCertificates.None;

        // A new generation or rotation annotation may require new certificates, so it invalidates the cache.
        string asked =
            $"{layout.Cluster.Generation()} {layout.Cluster.GetAnnotation(Names.RotateAuthority)} {layout.TlsState}";
        if (_checked.TryGetValue(layout.Uid, out Checked? known) && known.Asked == asked && IsRecent(known, layout))
            return known.Certificates;

        (ClusterCertificates kept, bool isSteady, string bundle) =
            await KeepAsync(layout, tls, mayChange, cancellationToken);
        foreach ((string uid, Checked old) in _checked)
        {
            // An entry must outlast its next check, which needs the bundle if all Secrets were deleted.
            if (clock.GetUtcNow() - old.At > 2 * (RecheckAtRestAfter + layout.Defaults.Pace.RereadRound))
                _checked.TryRemove(uid, out _);
        }

        // The Service of a new cluster is created right after its first certificates.
        if (mayChange && layout.Cluster.Status?.Phase is not null)
            _checked[layout.Uid] = new Checked(asked, clock.GetUtcNow(), kept, isSteady, bundle);
        return kept;
    }

    private bool IsRecent(Checked known, ClusterLayout layout)
    {
        DateTimeOffset due = known.IsSteady && layout.Cluster.Status?.Phase == "Running"
            ? layout.Defaults.Pace.NextRead(layout.Uid, known.At, RecheckAtRestAfter)
            : known.At + Recheck;
        return clock.GetUtcNow() < due;
    }

    /// <returns>The certificates, whether the CA and the addresses are expected to stay unchanged, and the bundle
    /// of the operator's CA, if any.</returns>
    private async Task<(ClusterCertificates Kept, bool IsSteady, string Bundle)> KeepAsync(
        ClusterLayout layout, TlsSpec tls, bool mayChange, CancellationToken cancellationToken)
    {
        bool isOurs = tls.Client is { Issuer: CertificateIssuer.Operator } ||
            tls.Peer is { Issuer: CertificateIssuer.Operator };
        V1Secret? stored = isOurs ? await AuthorityAsync(layout, mayChange, cancellationToken) : null;
        AuthorityState? authority = stored is null ? null : Read(stored);
        if (mayChange)
            await AskCertManagerAsync(layout, tls, cancellationToken);
        V1Secret? peer = tls.Peer switch
        {
            null => null,
            _ when !mayChange && !IsMounted(layout.TlsState.Peer) => null,
            { Issuer: CertificateIssuer.CertManager } =>
                await ManagedAsync(layout, layout.PeerTlsSecret, cancellationToken),
            { Issuer: CertificateIssuer.Secret } => await ProvidedAsync(layout, TlsPort.Peer, cancellationToken),
            _ => await LeafAsync(
                layout, layout.PeerTlsSecret, CommonName.OfPeers(layout), [.. layout.ServerNames(), SidecarAddress],
                authority, mayChange, cancellationToken),
        };
        ServiceAddresses addresses = await ServiceAddresses.ReadAsync(client, layout, cancellationToken);
        (V1Secret? member, V1Secret? user) =
            await ForClientsAsync(layout, addresses, authority, mayChange, cancellationToken);
        if (mayChange)
        {
            await IssueForUsersAsync(layout, authority, cancellationToken);
            await GeneratedLogins.CreateAsync(client, layout, cancellationToken);
        }

        V1Secret? own = await ReadOperatorUserAsync(layout, isRequired: mayChange, cancellationToken);
        DateTimeOffset? end = new[] { peer, member, user, own }.Select(EndOf).Min();
        Dictionary<TlsPort, V1Secret> bridges = [];
        foreach ((TlsPort port, V1Secret? issued) in new[] { (TlsPort.Client, member), (TlsPort.Peer, peer) })
        {
            if (await _bridge.KeepAsync(layout, port, mayChange ? issued : null, cancellationToken) is { } bridge)
                bridges[port] = bridge;
        }

        TlsCredentials? trust = bridges.GetValueOrDefault(TlsPort.Client) is { } both
            ? TrustOf(own ?? both)! with { Authorities = both.Text(AuthorityKey) }
            : TrustOf(own ?? member);
        var kept = new ClusterCertificates(trust, end)
        {
            BridgedAt = bridges.ToDictionary(each => each.Key, each => TlsBridge.TimeOf(each.Value)),
            Rotation = authority?.Describe() ?? "",
            Loss = stored is null ? null : AuthorityLoss.Of(stored, authority!, clock.GetUtcNow()),
        };
        return (kept, authority is null or { IsSteady: true } && addresses.AreFinal, authority?.Bundle() ?? "");
    }

    // A fault in a Secret that no pod mounts yet must not keep the operator from reading the others.
    private static bool IsMounted(TlsState state) => state is { HasCertificates: true, MountsBridge: false };

    // Clients keep their certificates and their CA until the members present a certificate of the new issuer.
    private static bool HoldsUsers(ClusterLayout layout) => layout.TlsState.Client.Step == IssuerStep.Trusting;

    /// <summary>Returns the Secrets with the members' server certificate and, if the operator issues one, the client
    /// certificate.</summary>
    private async Task<(V1Secret? Member, V1Secret? User)> ForClientsAsync(
        ClusterLayout layout,
        ServiceAddresses addresses,
        AuthorityState? authority,
        bool mayChange,
        CancellationToken cancellationToken)
    {
        if (layout.Tls is not { Client: not null } tls || (!mayChange && !IsMounted(layout.TlsState.Client)))
            return (null, null);
        if (tls.Client.Issuer == CertificateIssuer.CertManager)
            return (await ManagedAsync(layout, layout.ClientTlsSecret, cancellationToken), null);
        if (tls.Client.Issuer == CertificateIssuer.Secret)
            return (await ProvidedAsync(layout, TlsPort.Client, cancellationToken), null);

        V1Secret? user = authority is null || HoldsUsers(layout)
            ? null
            : await LeafAsync(
                layout, layout.UserTlsSecret, CommonName.OfAnyUser(layout), [], authority, mayChange,
                cancellationToken);
        V1Secret? member = await LeafAsync(
            layout, layout.ClientTlsSecret, CommonName.OfMembers(layout),
            [.. layout.ServerNames(), .. layout.ExtraNames(), .. addresses.All], authority, mayChange,
            cancellationToken);
        return (member, user);
    }

    private async Task IssueForUsersAsync(
        ClusterLayout layout, AuthorityState? authority, CancellationToken cancellationToken)
    {
        foreach (string user in HoldsUsers(layout) ? [] : layout.Users)
        {
            var subject = CommonName.OfUser(user);
            if (layout.Tls!.Client is { Issuer: CertificateIssuer.CertManager, IssuerRef: { } issuer })
            {
                await _certManager.AskAsync(layout, layout.TlsSecretOf(user), subject, [], issuer, cancellationToken);
            }
            else if (layout.Tls.Client is { Issuer: CertificateIssuer.Operator })
            {
                await LeafAsync(
                    layout, layout.TlsSecretOf(user), subject, [], authority, mayChange: true, cancellationToken);
            }
        }
    }

    /// <param name="isRequired">If false, a missing Secret is not an error, so that the operator can keep observing
    /// a running cluster with the server certificate.</param>
    private async Task<V1Secret?> ReadOperatorUserAsync(
        ClusterLayout layout, bool isRequired, CancellationToken cancellationToken)
    {
        if (layout.Tls?.Client is not { OperatorUser: { } user } tls)
            return null;
        string name = layout.TlsSecretOf(user);
        if (isRequired && tls.Issuer == CertificateIssuer.CertManager)
            return await ManagedAsync(layout, name, cancellationToken);
        V1Secret? secret = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
        return isRequired ? RequireKeys(secret, name) : secret;
    }

    /// <exception cref="BlockedException">The Secret's contents are unusable for TLS.</exception>
    private static DateTimeOffset? EndOf(V1Secret? leaf)
    {
        if (leaf is null)
            return null;

        // Without these checks, a bad Secret would show up only as unresponsive members.
        var certificate = new IssuedCertificate(leaf.Text(CertificateKey), leaf.Text(PrivateKey));
        string? empty =
            new[] { CertificateKey, AuthorityKey }.FirstOrDefault(key => !HasCertificate(leaf, key));
        string? problem = empty is not null
            ? $"{empty} in the Secret {leaf.Name()} is not a valid certificate."
            : certificate.IsPair
                ? null
                : $"{PrivateKey} in the Secret {leaf.Name()} does not match {CertificateKey}.";
        return problem is null ? certificate.NotAfter : throw new BlockedException(BlockReason.ForeignObject, problem);
    }

    private static bool HasCertificate(V1Secret leaf, string key)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(leaf.Text(key));
        }
        catch (CryptographicException)
        {
            return false;
        }

        foreach (X509Certificate2 each in certificates)
            each.Dispose();
        return certificates.Count > 0;
    }

    private static TlsCredentials? TrustOf(V1Secret? leaf) => leaf is null
        ? null
        : new TlsCredentials(leaf.Text(AuthorityKey), leaf.Text(CertificateKey), leaf.Text(PrivateKey));

    private async Task AskCertManagerAsync(ClusterLayout layout, TlsSpec tls, CancellationToken cancellationToken)
    {
        await _certManager.ReleaseAsync(layout, HoldsUsers(layout), cancellationToken);
        if (tls.Peer is { Issuer: CertificateIssuer.CertManager, IssuerRef: { } ofPeers })
        {
            await _certManager.AskAsync(
                layout, layout.PeerTlsSecret, CommonName.OfPeers(layout), layout.ServerNames(), ofPeers,
                cancellationToken);
        }

        if (tls.Client is { Issuer: CertificateIssuer.CertManager, IssuerRef: { } ofClients })
        {
            IReadOnlyList<string> names = [.. layout.ServerNames(), .. layout.ExtraNames()];
            await _certManager.AskAsync(
                layout, layout.ClientTlsSecret, CommonName.OfMembers(layout), names, ofClients, cancellationToken);
            if (HoldsUsers(layout))
                return;
            await _certManager.AskAsync(
                layout, layout.UserTlsSecret, CommonName.OfAnyUser(layout), [], ofClients, cancellationToken);
        }
    }

    /// <summary>The Secret that the user supplies.</summary>
    private async Task<V1Secret> ProvidedAsync(ClusterLayout layout, TlsPort port, CancellationToken token)
    {
        string name = port == TlsPort.Client ? layout.ClientTlsSecret : layout.PeerTlsSecret;
        V1Secret? secret = await client.GetAsync<V1Secret>(name, layout.Namespace, token) ??
            await _bridge.FindStandInAsync(layout, port, name, token);
        return RequireKeys(secret, secret?.Name() ?? name);
    }

    /// <summary>The Secret that cert-manager makes.</summary>
    private async Task<V1Secret> ManagedAsync(ClusterLayout layout, string name, CancellationToken cancellationToken) =>
        await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken) is { } secret
            ? RequireKeys(secret, name)
            : throw new CertificatePendingException(
                $"cert-manager to issue {name}{await _certManager.WhyNotAsync(layout, name, cancellationToken)}");

    /// <summary>Creates or rotates the CA, and returns its Secret.</summary>
    private async Task<V1Secret?> AuthorityAsync(
        ClusterLayout layout, bool mayChange, CancellationToken cancellationToken)
    {
        V1Secret? secret = await client.GetAsync<V1Secret>(layout.AuthoritySecret, layout.Namespace, cancellationToken);
        RefuseForeign(secret, layout);
        if (!mayChange)
            return secret;

        IssuedCertificate Make() => IssuedCertificate.MakeAuthority(
            $"{layout.Namespace}/{layout.Name} {Serial()}", clock.GetUtcNow(), AuthorityPlan.AuthorityLife);
        // An annotation value that has not been handled yet requests a CA rotation.
        string asked = layout.Cluster.GetAnnotation(Names.RotateAuthority) ?? "";
        if (secret is null)
            return await CreateAuthorityAsync(layout, Make(), asked, cancellationToken);

        string done = secret.GetAnnotation(Names.RotateAuthority) ?? "";
        AuthorityState state = Read(secret);
        bool isKnown = state.IsSteady || await IsKnownAsync(layout, state, cancellationToken);
        AuthorityState next = AuthorityPlan.Step(state, isKnown, asked != done, clock.GetUtcNow(), Settling, Make);
        if (next == state)
            return secret;

        bool isBegun = state.Next is null && next.Next is not null;
        return await RewriteAsync(secret, Write(layout, next, isBegun ? asked : done), cancellationToken);
    }

    /// <summary>Stores a cluster's first CA, or the successor of one whose Secret was deleted.</summary>
    private async Task<V1Secret> CreateAuthorityAsync(
        ClusterLayout layout, IssuedCertificate made, string asked, CancellationToken cancellationToken)
    {
        List<string> bundles = [_checked.GetValueOrDefault(layout.Uid)?.Bundle ?? ""];
        foreach (string name in IssuedSecrets(layout))
        {
            V1Secret? leaf = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
            if (leaf is not null && leaf.GetAnnotation(Names.ClusterUid) == layout.Uid)
                bundles.Add(leaf.Text(AuthorityKey));
        }

        AuthorityState state = AuthorityLoss.Replace(bundles, made, clock.GetUtcNow());
        V1Secret secret = Write(layout, state, asked);
        bool isFirst = layout.TlsState is { Client.Step: IssuerStep.Trusting } or { Peer.Step: IssuerStep.Trusting };
        if (!state.IsSteady || (layout.Cluster.Status?.CertificatesExpireAt is not null && !isFirst))
            AuthorityLoss.RecordLoss(secret, clock.GetUtcNow());
        return await client.CreateAsync(secret, cancellationToken);
    }

    /// <summary>The names of the Secrets whose certificates the operator's CA issues.</summary>
    private static string[] IssuedSecrets(ClusterLayout layout) =>
    [
        .. layout.Tls?.Peer is { Issuer: CertificateIssuer.Operator }
            ? [layout.PeerTlsSecret]
            : Array.Empty<string>(),
        .. layout.Tls?.Client is { Issuer: CertificateIssuer.Operator }
            ? [layout.ClientTlsSecret, layout.UserTlsSecret, .. layout.Users.Select(layout.TlsSecretOf)]
            : Array.Empty<string>(),
    ];

    /// <summary>Whether all Secrets issued by the CA match its state. Secrets are written atomically, so comparing
    /// their CA bundle is enough.</summary>
    private async Task<bool> IsKnownAsync(
        ClusterLayout layout, AuthorityState state, CancellationToken cancellationToken)
    {
        foreach (string name in IssuedSecrets(layout))
        {
            V1Secret? leaf = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
            if (leaf is null || leaf.Text(AuthorityKey) != state.Bundle())
                return false;
        }

        return layout.Cluster.Status?.Auth?.Authority is not { } ofUsers || ofUsers == state.Fingerprint();
    }

    /// <summary>Returns a leaf certificate's Secret, issuing it if the operator is the issuer; null if it does not
    /// exist yet.</summary>
    private async Task<V1Secret?> LeafAsync(
        ClusterLayout layout,
        string name,
        CommonName subject,
        IReadOnlyList<string> names,
        AuthorityState? authority,
        bool mayChange,
        CancellationToken cancellationToken)
    {
        V1Secret? secret = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
        if (authority is null)
            return RequireKeys(secret, name);
        RefuseForeign(secret, layout);
        if (!mayChange || (secret is not null && IsGood(secret, names, authority)))
            return secret;

        IssuedCertificate leaf = authority.Signer.Issue(
            subject.Usual, names, clock.GetUtcNow(), AuthorityPlan.LeafLife, RandomNumberGenerator.GetBytes(16));
        bool isOnlyBundleNew = secret is not null && IsLeafGood(secret, names, authority);
        if (isOnlyBundleNew)
            leaf = new IssuedCertificate(secret!.Text(CertificateKey), secret!.Text(PrivateKey));
        V1Secret desired = Secret(layout, name, new Dictionary<string, string>
        {
            [CertificateKey] = leaf.Certificate,
            [PrivateKey] = leaf.Key,
            [AuthorityKey] = authority.Bundle(),
        });
        return secret is null
            ? await client.CreateAsync(desired, cancellationToken)
            : await RewriteAsync(secret, desired, cancellationToken);
    }

    /// <summary>Replaces the data, and keeps the labels and annotations that other tools have added.</summary>
    private Task<V1Secret> RewriteAsync(V1Secret read, V1Secret desired, CancellationToken cancellationToken)
    {
        V1Secret changed = KubernetesJson.Clone(read);
        changed.Data = desired.Data;
        foreach ((string key, string value) in desired.Annotations())
            changed.SetAnnotation(key, value);
        return client.PatchAsync(read, changed, cancellationToken);
    }

    private bool IsGood(V1Secret secret, IReadOnlyList<string> names, AuthorityState authority) =>
        secret.Text(AuthorityKey) == authority.Bundle() && IsLeafGood(secret, names, authority);

    private bool IsLeafGood(V1Secret secret, IReadOnlyList<string> names, AuthorityState authority) =>
        authority.StillServes(
            new IssuedCertificate(secret.Text(CertificateKey), secret.Text(PrivateKey)), names, clock.GetUtcNow());

    private static V1Secret RequireKeys(V1Secret? secret, string name)
    {
        if (secret is null)
            throw new BlockedException(BlockReason.ForeignObject, $"The Secret {name} does not exist.");
        UserSecretGuard.Refuse(secret);
        string[] keys = [CertificateKey, PrivateKey, AuthorityKey];
        string[] missing = [.. keys.Where(key => secret.Text(key).Length == 0)];
        return missing.Length == 0
            ? secret
            : throw new BlockedException(
                BlockReason.ForeignObject, $"The Secret {name} is missing {string.Join(" and ", missing)}.");
    }

    internal static void RefuseForeign(V1Secret? secret, ClusterLayout layout)
    {
        if (secret is not null && secret.GetAnnotation(Names.ClusterUid) != layout.Uid)
        {
            throw new BlockedException(
                BlockReason.ForeignObject,
                $"The Secret {secret.Name()} already exists and does not belong to this cluster. " +
                "Delete it, or give the KvCluster another name.");
        }
    }

    internal static AuthorityState Read(V1Secret secret)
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
            StepAt = step,
        };
    }

    private static V1Secret Write(ClusterLayout layout, AuthorityState state, string asked)
    {
        var texts = new Dictionary<string, string>
        {
            [StepKey] = state.StepAt.ToString("O", CultureInfo.InvariantCulture),
        };
        foreach ((string prefix, IssuedCertificate? part) in
            new[] { ("", state.Current), ("next-", state.Next), ("previous-", state.Previous) })
        {
            if (part is null)
                continue;
            texts[prefix + CertificateKey] = part.Certificate;
            texts[prefix + PrivateKey] = part.Key;
        }

        V1Secret secret = Secret(layout, layout.AuthoritySecret, texts);
        secret.SetAnnotation(Names.RotateAuthority, asked);
        return secret;
    }

    private static V1Secret Secret(ClusterLayout layout, string name, Dictionary<string, string> texts) => new()
    {
        Metadata = layout.OwnedMetadata(name),
        Type = "Opaque",
        Data = texts.ToDictionary(text => text.Key, text => Encoding.UTF8.GetBytes(text.Value)),
    };

    private sealed record Checked(
        string Asked, DateTimeOffset At, ClusterCertificates Certificates, bool IsSteady, string Bundle);

    private static string Serial() => Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(4));
}
