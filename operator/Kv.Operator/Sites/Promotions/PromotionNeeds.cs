using k8s.Models;
using Kv.Client.Tls;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Restores;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Sites.Standbys;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Finds out beforehand what a promotion would lack, for the condition Promotable.</summary>
internal sealed class PromotionNeeds(IKubernetesClient client, TimeProvider clock)
{
    /// <param name="standby">Null if no pod has reported.</param>
    public async Task<Assessment> CheckAsync(
        ClusterLayout layout, PlanContext view, ReportingStandby? standby, CancellationToken token)
    {
        bool hasAuth = standby?.Data.IsAuthEnabled ?? layout.Cluster.Status.Standby?.AuthEnabled == true;
        List<Assessment> lacks = [];
        if (await FindLoginProblemAsync(layout, hasAuth, token) is { } problem)
            lacks.Add(Assessment.Problem(PromotionSteps.LoginMissing, problem));
        if (standby is null)
        {
            return lacks is [var only]
                ? only
                : Assessment.Unknown("Starting", "It is not known what a promotion would lack.");
        }

        lacks.AddRange(LacksOf(layout, view, standby.Data));
        lacks.AddRange(await ReadLacksAsync(layout, view, standby, token));

        // These come last. A switchover waits for them, but only if nothing else is missing.
        if (await new MemberTrial(client, clock).RunAsync(layout, view, standby, token) is { } ofMember)
            lacks.Add(Assessment.Problem(PromotionSteps.MemberUntried, ofMember));
        if (await new BucketTrials(client, clock).TryArchiveAsync(layout, standby.Pod, token) is { } ofArchive)
            lacks.Add(Assessment.Problem(PromotionSteps.ArchiveUntried, ofArchive));

        List<string> warnings = await WarningsAsync(layout, standby, token);
        return lacks is [var first, ..]
            ? Assessment.False(first.Reason, string.Join(' ', lacks.Select(each => each.Message).Concat(warnings)))
            : Assessment.True(
                warnings.Count > 0 ? "WithWarnings" : "Prepared",
                string.Join(' ', warnings.Prepend("The standby can be promoted.")));
    }

    private static IEnumerable<Assessment> LacksOf(ClusterLayout layout, PlanContext view, StandbyStatus data)
    {
        if (data.Revision is null || data.State is StandbyState.VolumeDamaged or StandbyState.HashMismatch)
            yield return Assessment.Problem("NoData", "The standby has no sound data.");
        if (layout.Cluster.Status.Phase != nameof(ProgressReason.Standby))
            yield return Assessment.Problem("NotAllowed", layout.Cluster.Status.Message ?? "");
        if (view.Desired.IsHibernated)
            yield return Assessment.Problem("NotAllowed", "spec.hibernated would stop the promoted cluster.");
        if (data.LacksRoom || data.DbSize >= layout.QuotaBytes)
        {
            yield return Assessment.Problem(
                "NoSpace", "The data leaves no room. Raise spec.storage.size or spec.storage.quota.");
        }

        bool isEncrypted = data.IsEncrypted ?? layout.Spec.Standby?.Destination.Encryption is not null;
        if (isEncrypted && PlainDestinationsOf(layout.Spec) is [_, ..] plain)
        {
            yield return Assessment.Problem(
                "NotEncrypted",
                "The source encrypts its archive, but this site would store values and password hashes in plain " +
                $"text. Add encryption to {string.Join(" and ", plain)}.");
        }
    }

    private static string[] PlainDestinationsOf(KvClusterSpec spec)
    {
        var destinations = new Dictionary<string, SnapshotDestination?>
        {
            ["spec.archive.destination"] = spec.Archive?.Destination,
            ["spec.snapshots.destination"] = spec.Snapshots?.Destination,
            ["spec.upgrade.destination"] = spec.Upgrade?.Destination,
        };
        return [.. destinations.Where(each => each.Value is { Encryption: null }).Select(each => each.Key)];
    }

    /// <summary>The lacks that only the API server can show.</summary>
    private async Task<List<Assessment>> ReadLacksAsync(
        ClusterLayout layout, PlanContext view, ReportingStandby standby, CancellationToken token)
    {
        List<Assessment> lacks = [];
        if (await new RestorePreparation(client, clock).TryPodAsync(layout, view, standby.Member, token) is { } refused)
        {
            lacks.Add(Assessment.Problem(
                "NotAllowed", $"The API server would reject a member's pod: {refused.Status.Message}."));
        }

        string? storageClass = StandbyRules.VolumeOf(view)?.StorageClass;
        if (await VolumeQuota.FindShortageAsync(client, layout, storageClass, token) is { } shortage)
            lacks.Add(Assessment.Problem("NotAllowed", shortage));
        if (UserDifferences.Describe(standby.Data, await ListUsersAsync(layout, token)) is { } differences)
            lacks.Add(Assessment.Problem("UsersMissing", differences));
        return lacks;
    }

    private async Task<V1KvUser[]> ListUsersAsync(ClusterLayout layout, CancellationToken token)
    {
        IList<V1KvUser> all = await client.ListAsync<V1KvUser>(layout.Namespace, cancellationToken: token);
        return [.. all.Where(user => user.Spec.Cluster == layout.Name && user.DeletionTimestamp() is null)];
    }

    /// <summary>What a person should know, although earlier releases have switched over in spite of it.</summary>
    private async Task<List<string>> WarningsAsync(
        ClusterLayout layout, ReportingStandby standby, CancellationToken token)
    {
        List<string> warnings = [];
        if (!await HasSameAuthorityAsync(layout, standby.Data, token))
            warnings.Add("Clients need other TLS settings here, because the two clusters share no CA.");
        if (await FindBackupGapAsync(layout, token) is { } gap)
            warnings.Add(gap);
        if (standby.Data.Revision is null || layout.Spec.Standby is null)
            return warnings;

        if (standby.Data.Rights is null)
        {
            warnings.Add(
                "The standby's image is older than 10.5.0. So it takes writes on one volume, leases do not wait for " +
                "their clients, and the source does not stop by itself.");
        }
        else if (await new BucketTrials(client, clock).TryNoticeAsync(layout, standby, token) is { } ofNotice)
        {
            warnings.Add(ofNotice);
        }

        return warnings;
    }

    private async Task<string?> FindBackupGapAsync(ClusterLayout layout, CancellationToken token)
    {
        if (layout.ArchiveDestination is not { } archive)
            return "Without spec.archive, no standby can follow this cluster.";

        bool IsAtSource(SnapshotDestination? own) => own is not null && layout.Spec.Standby is { } spec &&
            StoreAccess.Of(own).IsSameStore(StoreAccess.Of(spec.Destination));
        if (IsAtSource(layout.Spec.Snapshots?.Destination) && !IsAtSource(archive))
            return "Snapshots would still go to the source's bucket. Change spec.snapshots.destination.";
        if (archive.Encryption is null)
            return null;
        BackupKeys keys = await BackupKeys.ReadAsync(client, layout.Namespace, layout.ArchiveIdentitySecret, token);
        return keys.Lack(archive.Encryption.Recipients) ? keys.Mismatch : null;
    }

    private async Task<string?> FindLoginProblemAsync(ClusterLayout layout, bool hasAuth, CancellationToken token)
    {
        if (hasAuth && layout.Spec.Auth?.Enabled == false)
            return "The source has authentication, which spec.auth.enabled would turn off.";
        if (LoginSecret.OfOperator(layout) is { } login)
            return login.ProblemOf(await client.GetAsync<V1Secret>(login.Name, layout.Namespace, token));
        return hasAuth && layout.Spec.Tls?.Client?.OperatorUser is null && !layout.IsAuthManaged
            ? "The source has authentication, but the operator has no login here. Set spec.auth.enabled to true."
            : null;
    }

    private async Task<bool> HasSameAuthorityAsync(ClusterLayout layout, StandbyStatus data, CancellationToken token)
    {
        if (data.Authorities is null || !layout.HasClientTls)
            return data.Release is null || (data.Authorities is null && !layout.HasClientTls);
        V1Secret? own = await client.GetAsync<V1Secret>(layout.ClientTlsSecret, layout.Namespace, token);
        return Thumbprints.Of(own?.Text("ca.crt") ?? "").Intersect(data.Authorities.Split(',')).Any();
    }
}
