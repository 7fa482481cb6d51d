using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Access.Revocation;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Access.Users;

/// <summary>Revokes the certificates of a cluster's deleted users, and gives the revocation list to the members' pods.
/// It calls no member, so it also works without a quorum and without authentication.</summary>
internal sealed class RevocationPass(IKubernetesClient client, ClusterLayout layout, DateTimeOffset now)
{
    /// <summary>How long the kubelets get to hand a changed list to the members.</summary>
    private static readonly TimeSpan Delivery = TimeSpan.FromSeconds(10);

    /// <summary>How long passes go on after a revocation, so that they find a pod that was just being created.
    /// </summary>
    private static readonly TimeSpan FollowUp = TimeSpan.FromMinutes(1);

    private HashSet<string> _justRevoked = [];
    private bool _hasFailed;

    public RegisterSecret Secret { get; private set; } = new(client, layout);

    /// <summary>Why a revoked certificate would still work; null if all members refuse it.</summary>
    public string? Gap { get; private set; }

    /// <summary>The <see cref="Gap"/>, if it matters now because a certificate is revoked.</summary>
    public string? Problem =>
        _hasFailed || Secret.Register.Where(record => record.RevokedAt <= now).Length > 0 ? Gap : null;

    /// <summary>Whether the members' list will change, or has only just changed.</summary>
    public bool IsBusy => _hasFailed || Secret.Register.Where(record => record.RevokedAt > now - FollowUp).Length > 0;

    /// <summary>Whether the cluster requires client certificates from the operator's CA.</summary>
    public static bool AppliesTo(ClusterLayout layout) =>
        layout.Tls?.Client is { Issuer: CertificateIssuer.Operator, RequireClientCertificate: true };

    /// <summary>Whether a member may still accept a certificate of a deleted KvUser with the same etcd user. That
    /// certificate would get the rights of this new KvUser.</summary>
    public bool MustWait(V1KvUser user) => user.Status.Username is null && _justRevoked.Contains(EtcdUser.NameOf(user));

    /// <param name="users">The cluster's KvUsers, from a cache that may be stale.</param>
    /// <param name="isServing">Whether the cluster serves. Until then, the KvUsers for the records from a backup or
    /// from another site may still be on their way.</param>
    public async Task RunAsync(
        IClusterObjects objects,
        ISnapshotEvents events,
        IReadOnlyList<V1KvUser> users,
        bool isServing,
        CancellationToken token)
    {
        if (!AppliesTo(layout))
            return;
        V1Pod[] pods = [.. (await objects.PodsOfAsync(layout.Namespace, layout.Name, token)).Where(RunsMember)];
        Secret = new(client, layout) { Claims = await objects.VolumesOfAsync(layout.Namespace, layout.Name, token) };
        await Secret.LoadAsync(pods.Select(ListOf).OfType<string>(), now, token);

        Gap = DescribeGap(pods);
        try
        {
            IEnumerable<string> deleted = await RevokeDeletedAsync(users, isServing, token);
            IEnumerable<string> unlisted = await RevokeUnlistedAsync(token);
            Secret.Register.UpdateRevokedUsers(now);
            await Secret.SaveAsync(token);
            Announce(events, [.. deleted, .. unlisted]);
            await PublishAsync(pods, token);
        }
        catch (Exception exception) when (exception is BlockedException or KubernetesException { IsRefusal: true })
        {
            // The caller must go on, because it still has to delete the etcd users of deleted KvUsers.
            (Gap, _hasFailed) = ($"The operator cannot revoke certificates: {exception.Message}", true);
        }

        _justRevoked =
        [
            .. Secret.Register.Where(record => !record.IsFromSource && record.RevokedAt > now - Delivery)
                .Select(record => record.User),
        ];
    }

    /// <summary>Revokes all certificates of a KvUser that still exists. The next pass gives the list to the members.
    /// </summary>
    public Task RevokeAsync(V1KvUser user, CancellationToken token)
    {
        Secret.Register.Revoke(record => record.Holder == user.Uid(), now);
        return Secret.SaveAsync(token);
    }

    private static string? ListOf(V1Pod pod) => pod.GetAnnotation(Names.RevokedCertificates);

    private static IEnumerable<string> UsersOf(IEnumerable<CertificateRecord> records) =>
        records.Select(record => record.User).Distinct();

    private bool RunsMember(V1Pod pod) => pod.GetAnnotation(Names.ClusterUid) == layout.Uid &&
        pod.GetAnnotation(Names.Inspects) is null && MemberPod.ModeOf(pod, TlsPort.Client) is not null;

    /// <returns>The etcd users whose certificates were revoked.</returns>
    private async Task<IEnumerable<string>> RevokeDeletedAsync(
        IReadOnlyList<V1KvUser> cached, bool isServing, CancellationToken token)
    {
        if (FindOrphans(cached, isServing).Count == 0)
            return [];

        // A revocation cannot be taken back, so it is decided from the API server's list.
        IList<V1KvUser> all = await client.ListAsync<V1KvUser>(layout.Namespace, null, token);
        HashSet<CertificateRecord> orphans = FindOrphans(
            [.. all.Where(user => user.Spec.Cluster == layout.Name && user.DeletionTimestamp() is null)], isServing);
        Secret.Register.Revoke(orphans.Contains, now);
        return UsersOf(orphans);
    }

    /// <summary>Lets the KvUsers claim the records that have no holder, and returns the records of the working
    /// certificates that belong to none of them.</summary>
    private HashSet<CertificateRecord> FindOrphans(IReadOnlyList<V1KvUser> users, bool isServing)
    {
        var holders = EtcdUser.HoldersOf(users).ToDictionary(EtcdUser.NameOf, user => user.Uid());
        Secret.Register.Change(
            record => record is { Holder: null, RevokedAt: null } && holders.ContainsKey(record.User),
            record => record with { Holder = holders[record.User] });

        HashSet<string> present = [CertificateRecord.ClusterSpec, .. users.Select(user => user.Uid())];
        bool IsOrphan(CertificateRecord record) =>
            record.Holder is { } holder ? !present.Contains(holder) : isServing && record.RevokedAt is null;
        return [.. Secret.Register.Where(record => IsOrphan(record) && !(record.RevokedAt <= now))];
    }

    /// <summary>Records the certificates for spec.tls.client.users, and revokes those of the users that the spec no
    /// longer lists.</summary>
    /// <returns>The users whose certificates were revoked.</returns>
    private async Task<IEnumerable<string>> RevokeUnlistedAsync(CancellationToken token)
    {
        foreach (string user in layout.Tls!.Client!.Users ?? [])
        {
            if (await ReadListedAsync(user, token) is { Secret: { } secret, Certificate: { } certificate })
            {
                // A Secret with a revoked certificate is deleted, so that the user gets a new one.
                if (Secret.Register.IsRevoked(certificate))
                    await client.DeleteAsync(secret, token);
                else if (certificate.ExpiresAt > now)
                    Secret.Register.Add(certificate);
            }
        }

        static bool IsWorking(CertificateRecord record) =>
            record is { Holder: CertificateRecord.ClusterSpec, RevokedAt: null };
        string[] unlisted = [.. UsersOf(Secret.Register.Where(IsWorking)).Except(layout.Users)];
        foreach (string user in unlisted)
        {
            (V1Secret? secret, CertificateRecord? latest) = await ReadListedAsync(user, token);
            if (latest is not null)
                Secret.Register.Add(latest);
            Secret.Register.Revoke(record => IsWorking(record) && record.User == user, now);
            await Secret.SaveAsync(token);
            if (secret is not null)
                await client.DeleteAsync(secret, token);
        }

        return unlisted;
    }

    /// <summary>Reads the Secret that the operator has written for a user in spec.tls.client.users.</summary>
    private async Task<(V1Secret? Secret, CertificateRecord? Certificate)> ReadListedAsync(
        string user, CancellationToken token)
    {
        V1Secret? secret = await client.GetAsync<V1Secret>(layout.TlsSecretOf(user), layout.Namespace, token);
        if (secret?.GetAnnotation(Names.ClusterUid) != layout.Uid)
            return (null, null);
        var held = new IssuedCertificate(secret.Text(TlsSecrets.CertificateKey), secret.Text(TlsSecrets.PrivateKey));
        if (!held.IsPair)
            return (secret, null);
        return (secret, CertificateRecord.Of(held.Certificate, user, CertificateRecord.ClusterSpec));
    }

    private async Task PublishAsync(V1Pod[] pods, CancellationToken token)
    {
        string list = Secret.ListAt(now);
        bool IsOutdated(V1Pod pod) => RunsMember(pod) && RevocationMount.IsIn(pod) && ListOf(pod) != list;
        foreach (V1Pod cached in pods.Where(IsOutdated))
            await client.ModifyAsync<V1Pod>(cached.Name(), layout.Namespace, TryUpdate, token);

        bool TryUpdate(V1Pod pod)
        {
            if (!IsOutdated(pod))
                return false;
            pod.SetAnnotation(Names.RevokedCertificates, list);
            return true;
        }
    }

    private string? DescribeGap(V1Pod[] pods)
    {
        if (Array.Exists(pods, RevocationMount.HasOtherList))
            return "Certificates that the operator revokes keep working, because the spec sets --client-crl-file.";
        string[] lacking = [.. pods.Where(pod => !RevocationMount.IsIn(pod)).Select(pod => pod.Name())];
        if (lacking.Length > 0)
        {
            return "Revoked certificates keep working until a rollout replaces these pods, or you delete them: " +
                $"{string.Join(", ", lacking.Order(StringComparer.Ordinal))}.";
        }

        return Secret.IsOverfull(now)
            ? "Too many certificates are revoked for the members' list, so the oldest work again. Rotate the CA."
            : null;
    }

    private void Announce(ISnapshotEvents events, string[] revoked)
    {
        const int NamedMax = 10;
        if (Secret.WasLost)
        {
            string text = $"The Secret {Secret.Name} was missing or damaged. The members " +
                "keep their revocation list. To end the certificates that are in no user's Secret, rotate the CA.";
            events.Publish(layout.Cluster, isWarning: true, "RevokeCertificates", text);
        }

        if (revoked.Length > 0)
        {
            string names = string.Join(", ", revoked.Take(NamedMax)) + (revoked.Length > NamedMax ? " and others" : "");
            string text = $"Put the certificates of {names} on the revocation list. {Gap}".TrimEnd();
            events.Publish(layout.Cluster, isWarning: Gap is not null, "RevokeCertificates", text);
        }
    }
}
