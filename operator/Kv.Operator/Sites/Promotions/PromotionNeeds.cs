using k8s.Models;
using Kv.Client.Tls;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Access.Users;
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

/// <summary>Checks whether a standby has everything that it needs to be promoted. The result becomes the condition
/// Promotable.</summary>
internal sealed class PromotionNeeds(IKubernetesClient client, TimeProvider clock)
{
    /// <summary>Assesses whether a standby could be promoted, for the condition Promotable. This also starts or follows
    /// the pods and Jobs that test the standby's site.</summary>
    /// <param name="standby">The standby's pod with its report; null if no pod has answered in this pass.</param>
    public async Task<Assessment> CheckAsync(
        ClusterLayout layout, PlanContext view, ReportingStandby? standby, CancellationToken token)
    {
        bool hasAuth = standby?.Data.IsAuthEnabled ?? layout.Cluster.Status.Standby?.AuthEnabled == true;
        List<Assessment> problems = [];
        if (await FindLoginProblemAsync(layout, hasAuth, token) is { } problem)
            problems.Add(Assessment.Problem(PromotionSteps.LoginMissing, problem));
        if (standby is null)
        {
            return problems is [var only]
                ? only
                : Assessment.Unknown(
                    Reasons.Starting,
                    "The standby's pod has not reported, so the operator cannot tell whether it can be promoted.");
        }

        problems.AddRange(ProblemsInReport(layout, view, standby.Data));
        problems.AddRange(await ReadProblemsAsync(layout, view, standby, token));
        V1KvUser[] users = await EtcdUser.ListAsync(client, layout, token);
        if (UserDifferences.Describe(standby.Data, users) is { } differences)
            problems.Add(Assessment.Problem("UsersMissing", differences));

        // The problems of the trial pods and Jobs are added last, because the first problem supplies the condition's
        // reason. A switchover waits for an unfinished trial, but only if nothing else is missing.
        string? memberProblem = await new MemberTrial(client, clock).RunAsync(layout, view, standby, token);
        if (memberProblem is not null)
            problems.Add(Assessment.Problem(PromotionSteps.MemberUntried, memberProblem));
        string? archiveProblem = await new BucketTrials(client, clock).TryArchiveAsync(layout, standby.Pod, token);
        if (archiveProblem is not null)
            problems.Add(Assessment.Problem(PromotionSteps.ArchiveUntried, archiveProblem));

        List<string> warnings = await WarningsAsync(layout, standby, users, token);
        Assessment? notice = standby.Data.Revision is null || layout.Spec.Standby is null
            ? null
            : await new BucketTrials(client, clock).TryNoticeAsync(layout, standby, token);
        if (notice is not null)
            warnings.Add(notice.Message);
        if (problems.Count > 0)
        {
            IEnumerable<string> messages = problems.Select(each => each.Message).Concat(warnings);
            return Assessment.False(problems[0].Reason, string.Join(' ', messages));
        }

        // A promotion's plan quotes every message but that of Prepared as a warning.
        return warnings.Count > 0
            ? Assessment.True(notice?.Reason ?? Reasons.WithWarnings, string.Join(' ', warnings))
            : Assessment.True(Reasons.Prepared, "The standby can be promoted.");
    }

    /// <summary>Returns the obstacles to promoting a standby that need no request to find: missing or damaged data, a
    /// blocked or hibernated cluster, too little space, or backups that would lose their encryption.</summary>
    /// <param name="data">The report of the standby's pod.</param>
    private static IEnumerable<Assessment> ProblemsInReport(ClusterLayout layout, PlanContext view, StandbyStatus data)
    {
        if (SourceFates.FindOutdatedData(data) is { } outdated)
            yield return outdated;
        if (data.Revision is null || data.State is StandbyState.VolumeDamaged or StandbyState.HashMismatch)
        {
            yield return Assessment.Problem(
                Reasons.NoData, "The standby has no data yet, or its data is damaged or differs from the source's.");
        }

        if (layout.Cluster.Status.Phase != nameof(ProgressReason.Standby))
            yield return Assessment.Problem(Reasons.NotAllowed, layout.Cluster.Status.Message ?? "");
        if (view.Desired.IsHibernated)
        {
            yield return Assessment.Problem(
                Reasons.NotAllowed, "spec.hibernated would stop the promoted cluster. Set it to false.");
        }

        if (data.LacksRoom || data.DbSize >= layout.QuotaBytes)
        {
            yield return Assessment.Problem(
                "NoSpace",
                "The data leaves no room for further writes. Raise spec.storage.size or spec.storage.quota.");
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

    /// <summary>Returns the names of the spec's fields whose backup destination has no encryption.</summary>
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

    /// <summary>Returns those problems for a standby's promotion that can be found only by asking the API server: a
    /// member's pod would be rejected, or a quota has no room for the volumes.</summary>
    private async Task<List<Assessment>> ReadProblemsAsync(
        ClusterLayout layout, PlanContext view, ReportingStandby standby, CancellationToken token)
    {
        List<Assessment> problems = [];
        if (await new RestorePreparation(client, clock).TryPodAsync(layout, view, standby.Member, token) is { } refused)
        {
            problems.Add(Assessment.Problem(
                Reasons.NotAllowed, $"The API server would reject a member's pod: {refused.Status.Message}."));
        }

        string? storageClass = StandbyRules.VolumeOf(view)?.StorageClass;
        if (await VolumeQuota.FindShortageAsync(client, layout, storageClass, token) is { } shortage)
            problems.Add(Assessment.Problem(Reasons.NotAllowed, shortage));
        return problems;
    }

    /// <summary>Returns the warnings that a person should read before promoting a standby. These do not prevent the
    /// promotion, because earlier releases allowed a switchover in the same situations.</summary>
    private async Task<List<string>> WarningsAsync(
        ClusterLayout layout, ReportingStandby standby, V1KvUser[] users, CancellationToken token)
    {
        List<string> warnings = [];
        if (!await HasSameAuthorityAsync(layout, standby.Data, token))
        {
            warnings.Add(
                "Clients need other TLS settings here, because the two clusters share no CA. To replace the Secret " +
                $"{layout.AuthoritySecret} with the source's, run kubectl kv standby with --replace-identity.");
        }

        if (await FindBackupGapAsync(layout, token) is { } gap)
            warnings.Add(gap);
        if (await UserDifferences.FindTakenSecretsAsync(client, users, token) is { } taken)
            warnings.Add(taken);
        return warnings;
    }

    /// <summary>Returns a warning if the standby, once promoted, would have no archive, would send snapshots to the
    /// source cluster's bucket, or would lack the key to its own archive; otherwise null.</summary>
    private async Task<string?> FindBackupGapAsync(ClusterLayout layout, CancellationToken token)
    {
        if (layout.ArchiveDestination is not { } archive)
            return "Without spec.archive, no standby can follow this cluster after its promotion.";

        bool IsAtSource(SnapshotDestination? own) => own is not null && layout.Spec.Standby is { } spec &&
            StoreAccess.Of(own).IsSameStore(StoreAccess.Of(spec.Destination));
        if (IsAtSource(layout.Spec.Snapshots?.Destination) && !IsAtSource(archive))
            return "Snapshots would still go to the source's bucket. Change spec.snapshots.destination.";
        if (archive.Encryption is null)
            return null;
        BackupKeys keys = await BackupKeys.ReadAsync(client, layout.Namespace, layout.ArchiveIdentitySecret, token);
        return keys.Lack(archive.Encryption.Recipients) ? keys.Mismatch : null;
    }

    /// <summary>Returns the reason why the operator could not log in to the standby once it is promoted, or would turn
    /// its authentication off; null if there is no such problem.</summary>
    /// <param name="hasAuth">Whether authentication is on in the data that the standby has from its source
    /// cluster.</param>
    private async Task<string?> FindLoginProblemAsync(ClusterLayout layout, bool hasAuth, CancellationToken token)
    {
        if (hasAuth && layout.Spec.Auth?.Enabled == false)
        {
            return "The source has authentication, which spec.auth.enabled would turn off after a promotion. Set " +
                "spec.auth.enabled to true.";
        }

        if (LoginSecret.OfOperator(layout) is { } login)
            return login.ProblemOf(await client.GetAsync<V1Secret>(login.Name, layout.Namespace, token));
        return hasAuth && layout.Spec.Tls?.Client?.OperatorUser is null && !layout.IsAuthManaged
            ? "The source has authentication, but the operator has no login here. Set spec.auth.enabled to true."
            : null;
    }

    /// <summary>Whether clients can keep their TLS settings when they move from the source cluster to its promoted
    /// standby: either both clusters share a CA, or neither uses TLS for clients.</summary>
    private async Task<bool> HasSameAuthorityAsync(ClusterLayout layout, StandbyStatus data, CancellationToken token)
    {
        if (data.Authorities is null || !layout.HasClientTls)
        {
            // If the standby has not even learned the source's release, the source's TLS settings are unknown too.
            bool isSourceUnknown = data.Release is null;
            bool areBothPlainText = data.Authorities is null && !layout.HasClientTls;
            return isSourceUnknown || areBothPlainText;
        }

        V1Secret? own = await client.GetAsync<V1Secret>(layout.ClientTlsSecret, layout.Namespace, token);
        return Thumbprints.Of(own?.Text("ca.crt") ?? "").Intersect(data.Authorities.Split(',')).Any();
    }
}
