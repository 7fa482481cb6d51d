using System.Collections.Concurrent;
using Etcdserverpb;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Members;
using Kv.Operator.Problems;
using Kv.Operator.Sites.Planning;

namespace Kv.Operator.Access.Users;

/// <summary>Applies a cluster's <c>spec.auth.enabled</c> and its KvUsers. It revokes certificates first, then sets up
/// the operator's own users and the KvUsers, and turns authentication on or off last. The auth revision shows whether
/// another client has changed users or roles.</summary>
public sealed class AuthReconciler(
    IKubernetesClient client,
    IClusterObjects cached,
    ClusterReconciler clusters,
    IMemberCalls calls,
    ISnapshotEvents events,
    OperatorDefaults defaults,
    TimeProvider clock)
{
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WhileStarting = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WhileWaiting = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WhileWorking = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<string, AuthMemory> _memories = new();
    private readonly UserStatus _statuses = new(client, events, clock);

    private static bool HasWork(ClusterLayout layout, IReadOnlyList<V1KvUser> users) =>
        layout.IsAuthManaged || layout.Cluster.Status.Auth is not null || users.Count > 0;

    public void Forget(V1KvCluster cluster) => _memories.TryRemove(cluster.Uid(), out _);

    /// <summary>Writes the result, or the reason for a wait, to the statuses of the cluster and its KvUsers.</summary>
    /// <param name="users">The cluster's KvUsers, without those that are being deleted.</param>
    /// <returns>The delay until the next pass; null if only a change of the cluster or a new KvUser needs one.
    /// </returns>
    public async Task<TimeSpan?> ReconcileAsync(
        V1KvCluster cluster, IReadOnlyList<V1KvUser> users, CancellationToken cancellationToken)
    {
        // The cluster's own controller must first recall what the spec leaves out, because a revocation is final.
        if (!SecuritySettings.AreKnown(cluster))
            return WhileWaiting;

        var layout = new ClusterLayout(cluster, defaults);
        if (!HasWork(layout, users))
            return await KeepOnlyRevocationsAsync(layout, cancellationToken);

        KvAuthStatus status = KubernetesJson.Clone(cluster.Status.Auth ?? new KvAuthStatus());
        if (cluster.Spec.Paused == true || layout.IsAsleep)
        {
            // The cached checks are dropped, because KvUsers may change while the cluster is paused or hibernated.
            Forget(cluster);

            // Members that wake must start with the present list.
            if (cluster.Spec.Paused != true && !RoutineWork.IsCurrent)
                await RevokeAsync(layout, users, cancellationToken);
            string state = layout.IsAsleep ? "hibernated" : "paused";
            await ReportWaitAsync(users, $"The cluster {layout.Name} is {state}.", cancellationToken);
            return Heartbeat;
        }

        // Write status.auth before creating any user. If the last KvUser or spec.auth.enabled is removed later, the
        // status shows that there may still be users to clean up.
        if (cluster.Status.Auth is null || (layout.IsAuthManaged && status.Managed is null))
        {
            status.Managed = layout.IsAuthManaged ? true : null;
            status.Users = users.Count;
            await SaveAsync(cluster, status, cancellationToken);
            return WhileWorking;
        }

        // Right after the operator's start, a periodic pass for a cluster with no work in progress waits until the
        // cluster's own controller has looked at the cluster, because that controller finds the member to call.
        if (RoutineWork.IsCurrent && cluster.IsSettled() && !clusters.HasLookedAt(cluster))
            return defaults.Pace.BetweenPolls(WhileStarting);
        if (RoutineWork.IsCurrent && await IsUnchangedAsync(layout, cancellationToken))
            return defaults.Pace.BetweenPolls(Heartbeat);

        // Clearing CheckedSince keeps later passes from being skipped until a full pass has succeeded.
        _memories.GetValueOrDefault(layout.Uid)?.CheckedSince = null;
        TimeSpan pause = WhileWaiting;
        try
        {
            status.Message = null;
            pause = await ApplyAsync(layout, users, status, cancellationToken);
        }
        catch (Exception exception) when (exception is UserProblemException or MemberCallException or BlockedException
            or KubernetesException { IsRefusal: true })
        {
            status.Message = exception.Message;

            // "Pending" means a wait that usually ends soon, such as for the first member. Other problems are retried
            // more slowly. So are a standby, which has no members, and a new cluster that waits for a person.
            bool isPending = exception is UserProblemException { Reason: UserStatus.Pending };
            bool isHeldBack = cluster.Status.ClusterId is null && cluster.IsDegraded();
            if (!isPending || layout.IsStandby || isHeldBack)
                pause = Heartbeat / 2;
            await ReportWaitAsync(users, exception.Message, cancellationToken);
        }

        await SaveAsync(cluster, status, cancellationToken);
        return pause;
    }

    /// <summary>Keeps the revocation list of a cluster in whose store the operator manages no users. Such a cluster may
    /// still list users in spec.tls.client.users, or have had KvUsers before its status was lost.</summary>
    private async Task<TimeSpan?> KeepOnlyRevocationsAsync(ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (layout.Spec.Paused == true || !RevocationPass.AppliesTo(layout))
            return null;
        RevocationPass revocations = await RevokeAsync(layout, [], cancellationToken);
        bool hasUsers = layout.Tls!.Client!.Users is { Count: > 0 };
        if (revocations.IsBusy || (hasUsers && !revocations.Secret.Exists))
            return Heartbeat;
        if (!revocations.Secret.Exists)
            return null;
        DateTimeOffset now = clock.GetUtcNow();
        return defaults.Pace.NextRead(layout.Uid, now, Heartbeat) - now;
    }

    private async Task<RevocationPass> RevokeAsync(
        ClusterLayout layout, IReadOnlyList<V1KvUser> users, CancellationToken cancellationToken)
    {
        var pass = new RevocationPass(client, layout, clock.GetUtcNow());
        bool isServing = !layout.IsStandby && clusters.VoterOf(layout.Cluster) is not null;
        await pass.RunAsync(cached, events, users, isServing, cancellationToken);
        return pass;
    }

    /// <summary>Whether a routine pass can be skipped: the last pass has finished all work, the KvUsers' Secrets need
    /// not be read again yet, and no client has changed users or roles since. The spec and the KvUsers are not
    /// compared, because a change to them causes a pass that is not routine.</summary>
    private async Task<bool> IsUnchangedAsync(ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (_memories.GetValueOrDefault(layout.Uid) is not { } memory || IsRereadDue(layout, memory))
            return false;

        // The pass is skipped only for a cluster with no work in progress, and with a voting member to ask.
        if (!layout.Cluster.IsSettled() || clusters.VoterOf(layout.Cluster) is not { } member)
            return false;

        // New TLS credentials or a new login of the operator must reach the KvUsers' Secrets and etcd.
        if (memory.CheckedWith != (member.Trust, member.Login))
            return false;
        try
        {
            AuthStatusResponse now = await new AuthStoreClient(calls, member, cancellationToken).StatusAsync();
            return memory.State == StateOf(layout, now);
        }
        catch (MemberCallException)
        {
            // The full pass that follows runs into the same failure, and reports it.
            return false;
        }
    }

    private bool IsRereadDue(ClusterLayout layout, AuthMemory memory) => memory.CheckedSince is not { } since ||
        clock.GetUtcNow() >= defaults.Pace.NextRead(layout.Uid, since, Heartbeat);

    private static (string? Cluster, ulong Revision, bool IsEnabled) StateOf(
        ClusterLayout layout, AuthStatusResponse auth) =>
        ($"{layout.Cluster.Status.ClusterId} {layout.TlsState.Client}", auth.AuthRevision, auth.Enabled);

    /// <summary>Sets up the users, and then turns authentication on or off. Returns the delay until the next pass.
    /// </summary>
    /// <param name="status">The cluster's status.auth, which this method updates and the caller saves.</param>
    private async Task<TimeSpan> ApplyAsync(
        ClusterLayout layout, IReadOnlyList<V1KvUser> users, KvAuthStatus status, CancellationToken cancellationToken)
    {
        RevocationPass revocations = await RevokeAsync(layout, users, cancellationToken);
        await GeneratedLogins.CreateAsync(client, layout, cancellationToken);

        // A standby has no members until it is promoted.
        if (layout.IsStandby)
            return await PrepareStandbyAsync(layout, users, status, revocations, cancellationToken);

        // A newly promoted standby is sealed at first, so it refuses changes to users. The next attempt comes soon,
        // because clients need their passwords as soon as the seal is lifted.
        if (clusters.ViewOf(layout.Cluster) is { } view && PromotionRules.HasPromotionSeal(view))
            return WhileWaiting;

        MemberEndpoint member = clusters.VoterOf(layout.Cluster) ??
            throw new UserProblemException(UserStatus.Pending, AuthWaits.ForVoter(layout.Name));
        OwnUsers? own = layout.IsAuthManaged
            ? await OwnUsers.ReadAsync(client, layout, member.Login, cancellationToken)
            : null;

        // The cluster's own controller has yet to read the new Secret with the operator's login.
        if (own is not null && member.Login is null)
            return WhileWaiting;

        UserIssuer issuer = await IssuerOfAsync(layout, member.Trust?.Authorities, users, cancellationToken);
        if (issuer.Authority is { } authority)
            revocations.Secret.Register.ForgetUntrusted(authority.Bundle());
        var store = new AuthStoreClient(calls, member, cancellationToken);
        AuthStatusResponse before = await store.StatusAsync();
        (string? Cluster, ulong Revision, bool IsEnabled) state = StateOf(layout, before);

        AuthMemory memory = _memories.AddOrUpdate(
            layout.Uid, _ => new AuthMemory(), (_, known) => known.State == state ? known : new AuthMemory());

        // The cached state is invalid until this pass succeeds, so that a failed pass is followed by a full pass.
        memory.State = default;
        if (own is not null && own != memory.Own)
            await own.KeepAsync(store, before.Enabled);
        memory.Own = own;
        if (own is not null)
            await new RootUser(client, layout, status).KeepAsync(store, own, memory, before.Enabled, cancellationToken);

        bool isOn = layout.Spec.Auth?.Enabled ?? before.Enabled;
        if (before.Enabled && !isOn && PermissionGate.FindObstacleToDisabling(layout, users) is { } obstacle)
            (isOn, status.Message) = (true, obstacle);

        var pass = new UserPass(client, layout, store, memory, _statuses, clock)
        {
            Issuer = issuer,
            IsEnabled = before.Enabled,
            Enforcement = PermissionGate.EnforcementOf(before.Enabled, isOn),
            Revocations = revocations,
            Reserved = ReservedIn(layout, own, member.Login),
        };
        bool isDone = await pass.RunAsync(users, cancellationToken);

        // Each of the operator's own changes has raised etcd's auth revision by one. Any other revision in the next
        // pass therefore shows a change by another client.
        memory.State = state with { Revision = before.AuthRevision + store.Changes };
        status.Message ??= revocations.Problem;
        if (!isDone)
            return WhileWorking;

        status.Users = users.Count;
        status.Enabled = before.Enabled;
        status.Authority = users.Count > 0 ? issuer.Authority?.Fingerprint() : null;
        if (isOn == before.Enabled)
        {
            // Authentication needs no switching, so all work is done. These two values let later passes be skipped.
            memory.CheckedSince = revocations.IsBusy ? null : memory.OldestCheck(clock.GetUtcNow());
            memory.CheckedWith = (member.Trust, member.Login);
            return IsRereadDue(layout, memory) ? Heartbeat : defaults.Pace.BetweenPolls(Heartbeat);
        }

        await store.SwitchAsync(isOn);
        status.Enabled = isOn;
        memory.State = (state.Cluster, before.AuthRevision + store.Changes, isOn);
        events.Publish(
            layout.Cluster, isWarning: false, "SwitchAuthentication", $"Authentication is {(isOn ? "on" : "off")}.");

        // The KvUsers that have waited for authentication get their credentials in the next pass.
        return WhileWorking;
    }

    /// <summary>Writes only the Secrets and statuses of a standby's KvUsers, because it has no member in which to
    /// create etcd users. Returns the delay until the next pass.</summary>
    private async Task<TimeSpan> PrepareStandbyAsync(
        ClusterLayout layout,
        IReadOnlyList<V1KvUser> users,
        KvAuthStatus status,
        RevocationPass revocations,
        CancellationToken cancellationToken)
    {
        // Root's password may change at the source, and this site's Secret must not bring the old one back.
        status.RootLogin = null;
        string? trusted = null;
        if (layout.HasClientTls && users.Count > 0)
        {
            V1Secret? tls =
                await client.GetAsync<V1Secret>(layout.ClientTlsSecret, layout.Namespace, cancellationToken);
            trusted = tls?.Text("ca.crt") ?? throw new UserProblemException(
                UserStatus.Pending, $"The cluster {layout.Name} has no certificate yet.");
        }

        UserIssuer issuer = await IssuerOfAsync(layout, trusted, users, cancellationToken);

        // The memory of checked KvUsers is kept only if it has no etcd state, that is, if it was made for the standby.
        AuthMemory memory = _memories.AddOrUpdate(
            layout.Uid, _ => new AuthMemory(), (_, known) => known.State == default ? known : new AuthMemory());
        var pass = new StandbyUsers(client, layout, memory, _statuses, clock)
        {
            Issuer = issuer,
            Certificates = revocations.Secret,
            Reserved = ReservedIn(layout, own: null, login: null),
        };
        if (!await pass.RunAsync(users, cancellationToken))
            return WhileWorking;

        // Authority is a hash of the CAs that the KvUsers' Secrets now have. A CA rotation waits for it to match.
        (status.Users, status.Authority) = (users.Count, issuer.Authority?.Fingerprint());
        return WhileStarting;
    }

    /// <summary>Returns the CA that signs the KvUsers' certificates, if the operator is the issuer, and the CA bundle
    /// for their Secrets.</summary>
    /// <param name="trusted">The CA bundle with which the operator verifies the members' certificates; null without
    /// TLS.</param>
    private async Task<UserIssuer> IssuerOfAsync(
        ClusterLayout layout, string? trusted, IReadOnlyList<V1KvUser> users, CancellationToken cancellationToken)
    {
        // During a change of issuer, clients that need no certificate get the operator's own bundle, which has both
        // CAs. They must trust both before the members present a certificate of the new issuer.
        if (layout.TlsState.Client.MountsBridge && layout.Tls?.Client is { RequireClientCertificate: false })
            return new UserIssuer(null, trusted);

        // In the step Trusting, the members do not present the new issuer's certificate yet, so the KvUsers' Secrets
        // must stay as they are.
        if (users.Count > 0 && layout.TlsState.Client.Step == IssuerStep.Trusting)
            throw new UserProblemException(UserStatus.Pending, AuthWaits.ForIssuer(layout.Name));
        if (users.Count == 0 || layout.Tls?.Client is not { Issuer: CertificateIssuer.Operator })
            return new UserIssuer(null, trusted);
        V1Secret? secret = await client.GetAsync<V1Secret>(layout.AuthoritySecret, layout.Namespace, cancellationToken);
        if (secret?.GetAnnotation(Names.ClusterUid) != layout.Uid)
        {
            throw new UserProblemException(
                UserStatus.Pending,
                $"The CA Secret {layout.AuthoritySecret} is missing, or does not belong to the cluster " +
                $"{layout.Name}. Check the KvCluster's status.");
        }

        AuthorityState authority = AuthoritySecretFormat.Read(secret);
        return new UserIssuer(authority, authority.Bundle()) { ClusterUid = layout.Uid };
    }

    /// <summary>Returns the etcd user names that no KvUser may take, because the operator, its Jobs or the cluster's
    /// certificates use them.</summary>
    private static HashSet<string> ReservedIn(ClusterLayout layout, OwnUsers? own, MemberLogin? login) =>
    [
        OwnUsers.Root, "kv-operator", "kv-snapshot", "kv-operator-login", "kv-snapshot-login",
        CommonName.OfMembers(layout).AsHostName, CommonName.OfPeers(layout).AsHostName,
        CommonName.OfAnyUser(layout).AsHostName, .. layout.Users,
        .. new[] { login?.User, own?.Jobs.User }.OfType<string>(),
    ];

    /// <summary>Sets the status of KvUsers to Pending, with the reason why they must wait. A KvUser that is ready and
    /// unchanged keeps its status, because its credentials work as before.</summary>
    private async Task ReportWaitAsync(IReadOnlyList<V1KvUser> users, string why, CancellationToken cancellationToken)
    {
        const int ReportedMax = 50;
        bool NeedsReport(V1KvUser candidate)
        {
            bool hasNewSpec = candidate.Status.ObservedGeneration != candidate.Generation();
            bool hasOldReason = candidate.Status.Phase == UserStatus.Pending && candidate.Status.Message != why;
            return hasNewSpec || hasOldReason;
        }

        foreach (V1KvUser user in users.Where(NeedsReport).Take(ReportedMax))
        {
            // A Secret that a backup tool has copied from another namespace has the original cluster's credentials, and
            // is emptied even while the KvUser waits.
            await UserSecret.EmptyCopyAsync(client, user, cancellationToken);
            await _statuses.WriteAsync(user, UserStatus.Pending, why, add: null, cancellationToken);
        }
    }

    private Task SaveAsync(V1KvCluster cluster, KvAuthStatus status, CancellationToken cancellationToken) =>
        StatusWriter.SaveAsync(client, cluster, whole => whole.Auth = status, _ => false, [], cancellationToken);
}
