using System.Collections.Concurrent;
using System.Security.Cryptography;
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
    /// <summary>Istio's sidecar forwards incoming connections from this address. The peer certificate includes it,
    /// because members check a peer's source address against its certificate. That is safe because, like localhost, the
    /// address is usable only inside the member's own pod.</summary>
    private const string SidecarAddress = "127.0.0.6";

    /// <summary>How long validated Secrets are cached while the cluster is changing.</summary>
    private static readonly TimeSpan RecheckAfter = TimeSpan.FromSeconds(30);

    /// <summary>How long validated Secrets are cached for a stable cluster. This is long because there may be many
    /// clusters, each with several Secrets. If a deleted or replaced Secret breaks pod starts or the operator's calls,
    /// the cluster no longer counts as stable.</summary>
    private static readonly TimeSpan RecheckAtRestAfter = TimeSpan.FromMinutes(10);

    private readonly CertManagerIssuer _certManager = new(client);
    private readonly TlsBridge _bridge = new(client, clock);
    private readonly ConcurrentDictionary<string, CachedCheck> _cache = new();

    /// <summary>The delay between the steps of a CA rotation.</summary>
    public TimeSpan Settling { get; init; } = AuthorityPlan.DefaultSettling;

    // While a cluster is changing, its Secrets are read again often enough that a step of a CA rotation is late by at
    // most half the delay between steps.
    private TimeSpan Recheck => Settling / 2 < RecheckAfter ? Settling / 2 : RecheckAfter;

    /// <summary>Prepares the certificates without any knowledge of the members' clients.</summary>
    public Task<ClusterCertificates> PrepareAsync(
        ClusterLayout layout, bool mayChange, CancellationToken cancellationToken) =>
        PrepareAsync(layout, mayChange, endedWait: null, cancellationToken);

    /// <summary>Caches its result for a while, so that most passes read no Secrets.</summary>
    public async Task<ClusterCertificates> PrepareAsync(
        ClusterLayout layout, bool mayChange, string? endedWait, CancellationToken cancellationToken)
    {
        TlsSpec? tls = layout.Tls;
        if (tls is null)
            return ClusterCertificates.None;

        // A cached result counts only for the same generation, rotation annotations and TLS state, because a change of
        // any of these may require new certificates.
        string cacheKey = $"{layout.Cluster.Generation()} {layout.Cluster.GetAnnotation(Names.RotateAuthority)} " +
            $"{layout.Cluster.GetAnnotation(Names.RefuseClients)} {layout.TlsState}";
        CachedCheck? cached = _cache.GetValueOrDefault(layout.Uid);
        if (cached is not null && cached.Request == cacheKey && IsRecent(cached, layout))
            return cached.Certificates;

        (ClusterCertificates certificates, bool isSteady, string bundle) =
            await KeepAsync(layout, tls, mayChange, endedWait, cancellationToken);
        foreach ((string uid, CachedCheck old) in _cache)
        {
            // A cache entry must outlast the next check of its cluster. If all Secrets have been deleted by then, the
            // entry has the operator's only copy of the CA bundle.
            if (clock.GetUtcNow() - old.At > 2 * (RecheckAtRestAfter + layout.Defaults.Pace.RereadRound))
                _cache.TryRemove(uid, out _);
        }

        // The result for a new cluster, which has no phase yet, is not cached. The cluster's Service is created right
        // after its first certificates, and the Service's addresses must then be added to them.
        if (mayChange && layout.Cluster.Status?.Phase is not null)
            _cache[layout.Uid] = new CachedCheck(cacheKey, clock.GetUtcNow(), certificates, isSteady, bundle);
        return certificates;
    }

    /// <summary>Whether the cached check can be used without reading the Secrets again.</summary>
    private bool IsRecent(CachedCheck known, ClusterLayout layout)
    {
        // A running cluster without a pending change of its certificates is checked rarely. Pace spreads those checks
        // over time if the operator manages many clusters.
        DateTimeOffset due = known.IsSteady && layout.Cluster.Status?.Phase == "Running"
            ? layout.Defaults.Pace.NextRead(layout.Uid, known.At, RecheckAtRestAfter)
            : known.At + Recheck;
        return clock.GetUtcNow() < due;
    }

    /// <summary>Reads and checks all of a cluster's certificate Secrets. If <paramref name="mayChange"/> is true, it
    /// also creates and renews the CA, the certificates and the generated passwords.</summary>
    /// <returns>The state of the certificates; whether the CA and the Service's addresses are expected to stay
    /// unchanged; and the CA bundle in PEM, which is empty unless the operator has its own CA.</returns>
    private async Task<(ClusterCertificates Kept, bool IsSteady, string Bundle)> KeepAsync(
        ClusterLayout layout, TlsSpec tls, bool mayChange, string? endedWait, CancellationToken cancellationToken)
    {
        bool usesOwnAuthority = tls.Client is { Issuer: CertificateIssuer.Operator } ||
            tls.Peer is { Issuer: CertificateIssuer.Operator };
        V1Secret? stored =
            usesOwnAuthority ? await AuthorityAsync(layout, mayChange, endedWait, cancellationToken) : null;
        AuthorityState? authority = stored is null ? null : AuthoritySecretFormat.Read(stored);
        if (mayChange)
            await AskCertManagerAsync(layout, tls, cancellationToken);

        // Three certificates are involved: "peer" is what members present to each other, "member" is what they present
        // to clients, and "user" is a client certificate that any application may use.
        V1Secret? peer = await ForPeersAsync(layout, tls, authority, mayChange, cancellationToken);
        ServiceAddresses addresses = await ServiceAddresses.ReadAsync(client, layout, cancellationToken);
        (V1Secret? member, V1Secret? user) =
            await ForClientsAsync(layout, addresses, authority, mayChange, cancellationToken);
        if (mayChange)
        {
            await IssueForUsersAsync(layout, authority, cancellationToken);
            await GeneratedLogins.CreateAsync(client, layout, cancellationToken);
        }

        V1Secret? operatorUser = await ReadOperatorUserAsync(layout, isRequired: mayChange, cancellationToken);
        V1Secret?[] leaves = [peer, member, user, operatorUser];
        DateTimeOffset? earliestExpiry = leaves.Select(TlsSecrets.ValidateAndGetExpiry).Min();

        Dictionary<TlsPort, V1Secret> bridges = [];
        foreach ((TlsPort port, V1Secret? issued) in new[] { (TlsPort.Client, member), (TlsPort.Peer, peer) })
        {
            if (await _bridge.KeepAsync(layout, port, mayChange ? issued : null, cancellationToken) is { } bridge)
                bridges[port] = bridge;
        }

        TlsCredentials? trust = CredentialsOfOperator(operatorUser, member, bridges.GetValueOrDefault(TlsPort.Client));
        RotationWait? wait = authority is null ? null : RotationWait.Of(layout, authority, clock.GetUtcNow(), Settling);
        var kept = new ClusterCertificates(trust, earliestExpiry)
        {
            LateAt = leaves.Select(TlsSecrets.LateAt).Min(),
            BridgedAt = bridges.ToDictionary(each => each.Key, each => TlsBridge.TimeOf(each.Value)),
            Rotation = wait?.Describe() ?? authority?.Describe() ?? "",
            Wait = wait,
            Loss = stored is null ? null : AuthorityLoss.Of(stored, authority!, clock.GetUtcNow()),
        };
        bool isRotating = authority is { IsSteady: false };
        return (kept, !isRotating && addresses.AreFinal, authority?.Bundle() ?? "");
    }

    /// <summary>Returns the operator's TLS credentials; null if there are none yet. The operator uses its own user's
    /// certificate if it has one, and otherwise the members' certificate.</summary>
    /// <param name="bridge">Null unless the issuer is changing.</param>
    /// <param name="operatorUser">The client certificate that the spec assigns to the operator, if any.</param>
    /// <param name="member">The certificate that members present to clients, if any.</param>
    private static TlsCredentials? CredentialsOfOperator(V1Secret? operatorUser, V1Secret? member, V1Secret? bridge)
    {
        if (bridge is null)
            return TlsSecrets.TrustOf(operatorUser ?? member);

        // While the issuer changes, the operator must trust the CAs of both issuers, which only the bridge Secret has.
        TlsCredentials credentials = TlsSecrets.TrustOf(operatorUser ?? bridge)!;
        return credentials with { Authorities = bridge.Text(TlsSecrets.AuthorityKey) };
    }

    /// <summary>Whether the members mount the issuer's own Secret for a port. If they do not, a read-only pass skips
    /// it, because a problem in an unused Secret must not keep the operator from reading the rest.</summary>
    private static bool IsMounted(TlsState state) => state is { HasCertificates: true, MountsBridge: false };

    /// <summary>Whether the clients must keep their certificates and their CA, as they do during a change of issuer
    /// until the members present a certificate of the new issuer.</summary>
    private static bool MustKeepClientSecrets(ClusterLayout layout) =>
        layout.TlsState.Client.Step == IssuerStep.Trusting;

    /// <summary>Returns the peer certificate's Secret; null without peer TLS. A read-only pass also gets null if the
    /// Secret is not in use, or if the operator has yet to issue it.</summary>
    private async Task<V1Secret?> ForPeersAsync(
        ClusterLayout layout,
        TlsSpec tls,
        AuthorityState? authority,
        bool mayChange,
        CancellationToken cancellationToken)
    {
        if (tls.Peer is null)
            return null;
        if (!mayChange && !IsMounted(layout.TlsState.Peer))
            return null;
        if (tls.Peer.Issuer == CertificateIssuer.CertManager)
            return await ManagedAsync(layout, layout.PeerTlsSecret, cancellationToken);
        if (tls.Peer.Issuer == CertificateIssuer.Secret)
            return await ProvidedAsync(layout, TlsPort.Peer, cancellationToken);
        return await LeafAsync(
            layout, layout.PeerTlsSecret, CommonName.OfPeers(layout), [.. layout.ServerNames(), SidecarAddress],
            authority, mayChange, cancellationToken);
    }

    /// <summary>Returns the Secrets "member" and, if the operator issues it, "user". If <paramref name="mayChange"/> is
    /// true, the operator first issues or renews its own certificates.</summary>
    /// <param name="addresses">The addresses of the cluster's Service, for which the server certificate must be valid
    /// too.</param>
    /// <param name="authority">The operator's own CA; null if there is none.</param>
    /// <returns>Both are null without client TLS, and if the Secrets are only read and the members do not mount the
    /// issuer's Secret. <c>User</c> is also null while clients must keep their certificates during a change of
    /// issuer.</returns>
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

        V1Secret? user = authority is null || MustKeepClientSecrets(layout)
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

    /// <summary>Issues a client certificate for each user that the spec lists, or asks cert-manager for it.</summary>
    private async Task IssueForUsersAsync(
        ClusterLayout layout, AuthorityState? authority, CancellationToken cancellationToken)
    {
        // Early in a change of issuer, clients must keep their present certificates, so none are issued.
        foreach (string user in MustKeepClientSecrets(layout) ? [] : layout.Users)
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

    /// <summary>Returns the client certificate that the spec assigns to the operator; null if it assigns none.
    /// </summary>
    /// <param name="isRequired">If false, a missing Secret gives null instead of an exception, so that the operator can
    /// keep observing a running cluster with the members' server certificate.</param>
    private async Task<V1Secret?> ReadOperatorUserAsync(
        ClusterLayout layout, bool isRequired, CancellationToken cancellationToken)
    {
        if (layout.Tls?.Client is not { OperatorUser: { } user } tls)
            return null;
        string name = layout.TlsSecretOf(user);
        if (isRequired && tls.Issuer == CertificateIssuer.CertManager)
            return await ManagedAsync(layout, name, cancellationToken);
        V1Secret? secret = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
        return isRequired ? TlsSecrets.RequireKeys(secret, name) : secret;
    }

    /// <summary>Requests the certificates of the ports whose issuer is cert-manager, after deleting the Certificates of
    /// the ports that have changed to another issuer.</summary>
    private async Task AskCertManagerAsync(ClusterLayout layout, TlsSpec tls, CancellationToken cancellationToken)
    {
        await _certManager.ReleaseAsync(layout, MustKeepClientSecrets(layout), cancellationToken);
        if (tls.Peer is { Issuer: CertificateIssuer.CertManager, IssuerRef: { } peerIssuer })
        {
            await _certManager.AskAsync(
                layout, layout.PeerTlsSecret, CommonName.OfPeers(layout), layout.ServerNames(), peerIssuer,
                cancellationToken);
        }

        if (tls.Client is { Issuer: CertificateIssuer.CertManager, IssuerRef: { } clientIssuer })
        {
            IReadOnlyList<string> names = [.. layout.ServerNames(), .. layout.ExtraNames()];
            await _certManager.AskAsync(
                layout, layout.ClientTlsSecret, CommonName.OfMembers(layout), names, clientIssuer, cancellationToken);
            if (MustKeepClientSecrets(layout))
                return;
            await _certManager.AskAsync(
                layout, layout.UserTlsSecret, CommonName.OfAnyUser(layout), [], clientIssuer, cancellationToken);
        }
    }

    /// <summary>Returns the Secret that the user supplies for a port, or a stand-in if that Secret was deleted during a
    /// change of issuer. Throws if there is no complete Secret.</summary>
    private async Task<V1Secret> ProvidedAsync(ClusterLayout layout, TlsPort port, CancellationToken token)
    {
        string name = port == TlsPort.Client ? layout.ClientTlsSecret : layout.PeerTlsSecret;
        V1Secret? secret = await client.GetAsync<V1Secret>(name, layout.Namespace, token) ??
            await _bridge.FindStandInAsync(layout, port, name, token);
        return TlsSecrets.RequireKeys(secret, secret?.Name() ?? name);
    }

    /// <summary>Returns a Secret that cert-manager has written.</summary>
    /// <exception cref="CertificatePendingException">cert-manager has not created the Secret yet.</exception>
    private async Task<V1Secret> ManagedAsync(ClusterLayout layout, string name, CancellationToken cancellationToken)
    {
        V1Secret? secret = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
        if (secret is not null)
            return TlsSecrets.RequireKeys(secret, name);
        string explanation = await _certManager.WhyNotAsync(layout, name, cancellationToken);
        throw new CertificatePendingException($"cert-manager to issue {name}{explanation}");
    }

    /// <summary>Returns the Secret of the cluster's CA, after creating the CA or taking a due step of its rotation. If
    /// <paramref name="mayChange"/> is false, the Secret is only read, and the result is null if it is
    /// missing.</summary>
    private async Task<V1Secret?> AuthorityAsync(
        ClusterLayout layout, bool mayChange, string? endedWait, CancellationToken cancellationToken)
    {
        V1Secret? secret = await client.GetAsync<V1Secret>(layout.AuthoritySecret, layout.Namespace, cancellationToken);
        TlsSecrets.RefuseForeign(secret, layout);
        if (!mayChange)
            return secret;

        IssuedCertificate Make() => IssuedCertificate.MakeAuthority(
            $"{layout.Namespace}/{layout.Name} {Serial()}", clock.GetUtcNow(), AuthorityPlan.AuthorityLife);

        // The cluster's annotation requests a CA rotation if its value differs from the last value that was handled,
        // which is saved on the CA's Secret.
        string requestedRotation = layout.Cluster.GetAnnotation(Names.RotateAuthority) ?? "";
        if (secret is null)
            return await CreateAuthorityAsync(layout, Make(), requestedRotation, cancellationToken);

        string handledRotation = secret.GetAnnotation(Names.RotateAuthority) ?? "";
        AuthorityState state = AuthoritySecretFormat.Read(secret);

        bool isDistributed = state.IsSteady || await IsDistributedAsync(layout, state, cancellationToken);
        bool isRequested = requestedRotation != handledRotation;
        DateTimeOffset now = clock.GetUtcNow();
        bool awaitsClients = RotationWait.Of(layout, state, now, Settling) is { } wait && wait.Override != endedWait;
        AuthorityState next = AuthorityPlan.Step(state, isDistributed, isRequested, awaitsClients, now, Settling, Make);
        if (next == state)
            return secret;

        // A request counts as handled only when a rotation begins, so a request during a rotation causes another.
        bool beginsRotation = state.Next is null && next.Next is not null;
        V1Secret desired =
            AuthoritySecretFormat.Write(layout, next, beginsRotation ? requestedRotation : handledRotation);
        return await RewriteAsync(secret, desired, cancellationToken);
    }

    /// <summary>Creates the Secret of a cluster's CA. If the members trust a lost CA, this begins the rotation from it,
    /// and records the loss.</summary>
    /// <param name="made">The new CA.</param>
    /// <param name="requestedRotation">The annotation's present request, which is saved as handled, so that the new CA
    /// is not rotated at once.</param>
    private async Task<V1Secret> CreateAuthorityAsync(
        ClusterLayout layout, IssuedCertificate made, string requestedRotation, CancellationToken cancellationToken)
    {
        // The certificate of a lost CA survives in the operator's cache, and in the ca.crt of the Secrets that it
        // issued.
        List<string> bundles = [_cache.GetValueOrDefault(layout.Uid)?.Bundle ?? ""];
        foreach (string name in IssuedSecrets(layout))
        {
            V1Secret? leaf = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
            if (leaf is not null && leaf.GetAnnotation(Names.ClusterUid) == layout.Uid)
                bundles.Add(leaf.Text(TlsSecrets.AuthorityKey));
        }

        AuthorityState state = AuthorityLoss.Replace(bundles, made, clock.GetUtcNow());
        V1Secret secret = AuthoritySecretFormat.Write(layout, state, requestedRotation);

        // A cluster that has had certificates has lost its CA, unless it is just changing to the operator as issuer.
        bool isChangingIssuer =
            layout.TlsState is { Client.Step: IssuerStep.Trusting } or { Peer.Step: IssuerStep.Trusting };
        bool hadCertificates = layout.Cluster.Status?.CertificatesExpireAt is not null;
        bool isOldAuthorityFound = !state.IsSteady;
        if (isOldAuthorityFound || (hadCertificates && !isChangingIssuer))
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

    /// <summary>Whether all Secrets that the CA issues, including those of KvUsers, reflect the present step of its
    /// rotation. Secrets are written atomically, so comparing their CA bundle is enough. The rotation must not take its
    /// next step before that.</summary>
    private async Task<bool> IsDistributedAsync(
        ClusterLayout layout, AuthorityState state, CancellationToken cancellationToken)
    {
        foreach (string name in IssuedSecrets(layout))
        {
            V1Secret? leaf = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
            if (leaf is null || leaf.Text(TlsSecrets.AuthorityKey) != state.Bundle())
                return false;
        }

        // The controller for KvUsers writes their Secrets, and reports in the status which CA bundle they all have. The
        // value is null if the CA issues nothing for KvUsers.
        string? usersFingerprint = layout.Cluster.Status?.Auth?.Authority;
        return usersFingerprint is null || usersFingerprint == state.Fingerprint();
    }

    /// <summary>Returns the Secret of a leaf certificate. If the operator is the issuer, the certificate is first
    /// issued or renewed as needed. The result is null only if the Secret is missing and <paramref name="mayChange"/>
    /// is false.</summary>
    /// <param name="authority">The operator's CA; null if there is none, in which case the Secret must exist.</param>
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
            return TlsSecrets.RequireKeys(secret, name);
        TlsSecrets.RefuseForeign(secret, layout);
        if (!mayChange)
            return secret;

        // If only the CAs have changed, the Secret keeps its certificate and key.
        DateTimeOffset now = clock.GetUtcNow();
        IssuedCertificate leaf = secret is not null && CanKeepCertificate(secret, names, authority)
            ? new IssuedCertificate(secret.Text(TlsSecrets.CertificateKey), secret.Text(TlsSecrets.PrivateKey))
            : authority.Signer.Issue(
                subject.Usual, names, now, AuthorityPlan.LeafLife,
                authority.Signer.NewSerial(subject.Usual, layout.Uid));
        bool isShownToClients = name == layout.ClientTlsSecret;
        var texts = new Dictionary<string, string>
        {
            [TlsSecrets.CertificateKey] =
                isShownToClients ? authority.WithCrossSigned(leaf.Certificate, now) : leaf.Certificate,
            [TlsSecrets.PrivateKey] = leaf.Key,
            [TlsSecrets.AuthorityKey] = authority.Bundle(),
        };
        if (secret is not null && texts.All(each => secret.Text(each.Key) == each.Value))
            return secret;

        V1Secret desired = TlsSecrets.Build(layout, name, texts);
        return secret is null
            ? await client.CreateAsync(desired, cancellationToken)
            : await RewriteAsync(secret, desired, cancellationToken);
    }

    /// <summary>Patches a Secret with the desired data and annotations. Labels and annotations that other tools have
    /// added are kept.</summary>
    private Task<V1Secret> RewriteAsync(V1Secret read, V1Secret desired, CancellationToken cancellationToken)
    {
        V1Secret changed = KubernetesJson.Clone(read);
        changed.Data = desired.Data;
        foreach ((string key, string value) in desired.Annotations())
            changed.SetAnnotation(key, value);
        return client.PatchAsync(read, changed, cancellationToken);
    }

    private bool CanKeepCertificate(V1Secret secret, IReadOnlyList<string> names, AuthorityState authority)
    {
        var leaf = new IssuedCertificate(secret.Text(TlsSecrets.CertificateKey), secret.Text(TlsSecrets.PrivateKey));
        return authority.StillServes(leaf, names, clock.GetUtcNow());
    }

    /// <summary>The cached result of checking one cluster's Secrets. It is valid only while the cluster's generation,
    /// rotation annotations and TLS state are the same as in <c>Request</c>.</summary>
    private sealed record CachedCheck(
        string Request, DateTimeOffset At, ClusterCertificates Certificates, bool IsSteady, string Bundle);

    private static string Serial() => Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(4));
}
