using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Configuration.Times;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Destinations;

/// <summary>Checks a snapshot's prerequisites, and explains how to provide a missing one. Every problem that these
/// checks find may be temporary.</summary>
public sealed class SnapshotPrerequisites(IKubernetesClient client)
{
    private static readonly string[] TlsKeys = ["ca.crt", "tls.crt", "tls.key"];

    /// <summary>Checks everything that must hold before a Job takes or copies a snapshot: a valid spec, a destination
    /// that the cluster allows, a ready member or an original to copy, and the Secrets or the claim.</summary>
    /// <param name="cluster">The cluster that the KvSnapshot names; null if it does not exist.</param>
    /// <returns>The first problem; null if all prerequisites are met.</returns>
    public async Task<Assessment?> FindAsync(
        V1KvSnapshot snapshot, V1KvCluster? cluster, ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (ProblemOf(snapshot.Spec) is { } problem)
            return Assessment.Problem(Reasons.InvalidSpec, problem);
        string subject = $"The KvCluster {snapshot.Spec.Cluster}";
        if (cluster is null)
            return Assessment.Problem("ClusterMissing", $"{subject} does not exist in this namespace.");
        if (cluster.DeletionTimestamp() is not null)
            return Assessment.Problem("ClusterMissing", $"{subject} is being deleted.");

        // A KvSnapshot that repeats the endpoint of its cluster reveals nothing more, and may be a scheduled backup.
        if (EndpointLogins.In(snapshot.Spec.Destination).Except(EndpointLogins.In(layout.Spec)).Any())
            return Assessment.Problem(Reasons.InvalidSpec, EndpointLogins.Problem);
        if (await FindForbiddenAsync(snapshot, layout, cancellationToken) is { } forbidden)
            return Assessment.Problem("DestinationNotAllowed", forbidden);
        if (snapshot.Spec.CopyOf is not null)
            return await FindForCopyAsync(snapshot, layout, cancellationToken);

        // If the cluster encrypts its backups, the KvSnapshot must use only the cluster's public keys.
        if (AllowedDestinations.RecipientsFor(layout.Spec, snapshot.Spec.Destination) is { } required &&
            snapshot.Spec.Destination.Encryption?.Recipients.All(required.Contains) != true)
        {
            return Assessment.Problem("DestinationNotAllowed", NeedsEncryption(snapshot));
        }

        if (layout.IsAsleep)
            return Assessment.Problem("ClusterNotReady", $"{subject} is hibernated.");
        bool hasFormed = cluster.Status?.ClusterId is not null && SnapshotJob.ReadyMembers(cluster).Count > 0;
        if (!hasFormed)
            return Assessment.Problem("ClusterNotReady", $"{subject} has no ready member yet.");

        // A standby that is being promoted gets no snapshot. The Job's login is set only once the promoted cluster
        // accepts writes, and the Job's reads would slow down the member that clients are waiting for.
        if (layout.AwaitsSecondMember)
            return Assessment.Problem("ClusterNotReady", $"{subject} is being promoted.");

        if (SnapshotJob.TlsSecretOf(layout) is { } tlsSecret)
        {
            Assessment? tlsProblem =
                await CheckSecretAsync(layout.Namespace, tlsSecret, MissingTlsKeys, cancellationToken);
            if (tlsProblem is not null)
                return tlsProblem;
        }

        return await FindAtDestinationAsync(snapshot, cancellationToken);
    }

    /// <summary>Checks the prerequisites of a Job that reads a snapshot's existing file and does not contact the
    /// cluster.</summary>
    /// <param name="reader">The spec of a cluster that restores the snapshot; null if the file is not read for a
    /// restore.</param>
    /// <returns>The first problem; null if all prerequisites are met.</returns>
    public async Task<Assessment?> FindForReadingAsync(
        V1KvSnapshot snapshot, KvClusterSpec? reader, CancellationToken cancellationToken)
    {
        if (ProblemOf(snapshot.Spec) is { } problem)
            return Assessment.Problem(Reasons.InvalidSpec, problem);
        if (!await MayContactAsync(snapshot, cancellationToken))
            return Assessment.Problem("DestinationNotAllowed", NotAllowed(snapshot));
        snapshot = await BucketCredentials.RenewAsync(client, snapshot, reader, cancellationToken);
        return await CheckStoreAsync(snapshot.Namespace(), snapshot.Spec.Destination, cancellationToken);
    }

    /// <summary>Checks the prerequisites of a Job that works on a cluster's own folder in a destination.</summary>
    /// <returns>The first problem; null if all prerequisites are met.</returns>
    internal async Task<Assessment?> FindAsync(
        BackupFolder folder, CancellationToken cancellationToken) =>
        ProblemOf(folder.Destination) is { } problem
            ? Assessment.Problem(Reasons.InvalidSpec, problem)
            : await CheckStoreAsync(folder.Layout.Namespace, folder.Destination, cancellationToken);

    /// <summary>Checks whether a Job may contact the snapshot's destination to delete the file.</summary>
    /// <returns>The reason to keep the file, as a clause; null if a Job may delete it.</returns>
    public async Task<string?> FindReasonToKeepAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken) =>
        await MayContactAsync(snapshot, cancellationToken)
            ? null
            : $"the KvCluster {snapshot.Spec.Cluster} does not allow that destination";

    /// <summary>Checks only that the destination's claim exists, or that its Secret exists and has all required
    /// keys.</summary>
    /// <returns>The problem; null if there is none.</returns>
    public Task<Assessment?> FindAtDestinationAsync(
        V1KvSnapshot snapshot, CancellationToken cancellationToken) =>
        CheckClaimOrSecretAsync(snapshot.Namespace(), snapshot.Spec.Destination, cancellationToken);

    /// <summary>Checks that a Job can use a backup destination: its claim or Secret exists, and the claim is not a
    /// member's data volume. Returns the problem, or null if there is none.</summary>
    private async Task<Assessment?> CheckStoreAsync(
        string? @namespace, SnapshotDestination destination, CancellationToken cancellationToken) =>
        await FindMemberVolumeAsync(@namespace, destination, cancellationToken) is { } forbidden
            ? Assessment.Problem("DestinationNotAllowed", forbidden)
            : await CheckClaimOrSecretAsync(@namespace, destination, cancellationToken);

    /// <summary>Checks that a backup destination's claim exists, or that its bucket's Secret exists and has all
    /// required keys.</summary>
    /// <returns>The problem; null if there is none, or if the destination needs neither a claim nor a Secret.</returns>
    private async Task<Assessment?> CheckClaimOrSecretAsync(
        string? @namespace, SnapshotDestination destination, CancellationToken cancellationToken)
    {
        var store = StoreAccess.Of(destination);
        if (store.Claim is { } claim)
        {
            V1PersistentVolumeClaim? found =
                await client.GetAsync<V1PersistentVolumeClaim>(claim, @namespace, cancellationToken);
            return found is null || found.DeletionTimestamp() is not null
                ? Assessment.Problem(
                    Reasons.ClaimMissing, $"The PersistentVolumeClaim {claim} does not exist or is being deleted.")
                : null;
        }

        return store.Secret is { } secret
            ? await CheckSecretAsync(@namespace, secret, store.MissingKeys, cancellationToken)
            : null;
    }

    /// <summary>Checks the prerequisites of a KvSnapshot that copies the file of another KvSnapshot (spec.copyOf). The
    /// original must be a verified snapshot of the same cluster, and must be encrypted if the copy's destination
    /// requires that. A Job must also be able to use both destinations.</summary>
    /// <returns>The first problem; null if all prerequisites are met.</returns>
    private async Task<Assessment?> FindForCopyAsync(
        V1KvSnapshot copy, ClusterLayout layout, CancellationToken cancellationToken)
    {
        string name = copy.Spec.CopyOf!;
        V1KvSnapshot? source = await client.GetAsync<V1KvSnapshot>(name, copy.Namespace(), cancellationToken);
        if (source is null || source.Spec.Cluster != copy.Spec.Cluster)
        {
            return Assessment.Problem(
                "SourceMissing", $"The cluster {copy.Spec.Cluster} has no KvSnapshot {name} to copy.");
        }

        if (!SnapshotReport.IsGood(source))
            return Assessment.Problem("SourceMissing", $"The KvSnapshot {name} cannot be copied until it is Done.");

        if (!IsEncryptedForCopy(source, copy.Spec.Destination, layout.Spec))
            return Assessment.Problem("DestinationNotAllowed", NeedsEncryption(copy));

        return await FindForReadingAsync(source, reader: null, cancellationToken) ??
            await FindAtDestinationAsync(copy, cancellationToken);
    }

    /// <summary>Whether a file is encrypted as the destination of its copy requires. A copy has the same bytes as its
    /// original, and the ending .age marks an encrypted file. A file for a former key may go only to
    /// spec.snapshots.copyTo, because that key may have been replaced after a leak.</summary>
    private static bool IsEncryptedForCopy(V1KvSnapshot source, SnapshotDestination destination, KvClusterSpec cluster)
    {
        if (AllowedDestinations.RecipientsFor(cluster, destination) is not { } allowed)
            return true;
        if (!SnapshotStorage.Of(source).Ending.EndsWith(".age", StringComparison.Ordinal))
            return false;
        return AllowedDestinations.IsSameStore(cluster.Snapshots?.CopyTo, destination) ||
            BackupKeys.RecipientsOf(source).All(allowed.Contains);
    }

    private static string NeedsEncryption(V1KvSnapshot snapshot) =>
        $"The KvCluster {snapshot.Spec.Cluster} encrypts its backups, so a snapshot to the destination " +
        $"{AllowedDestinations.Describe(snapshot.Spec.Destination)} must be encrypted for its keys, and no others. " +
        "Use the same encryption.recipients, or add the destination to spec.allowedSnapshotDestinations.";

    private static IReadOnlyList<string> MissingTlsKeys(V1Secret secret) =>
        [.. TlsKeys.Where(key => secret.Data?.ContainsKey(key) != true)];

    /// <summary>Repeats the validation of the CRD's schema, because an older API server may not enforce all of its
    /// rules.</summary>
    /// <returns>The message for the first violation; null if the spec is valid.</returns>
    private static string? ProblemOf(KvSnapshotSpec spec)
    {
        if (ProblemOf(spec.Destination) is { } problem)
            return problem;
        if (spec.CopyOf is not null && spec.Destination is not { Compression: null, Encryption: null })
            return "A copy has the same bytes as its original, so it cannot set compression or encryption.";
        return spec.Deadline is not null && DurationText.Parse(spec.Deadline) is null
            ? $"spec.deadline is '{spec.Deadline}', but must be a duration such as 90m or 2h."
            : null;
    }

    /// <summary>Checks that a destination names exactly one bucket or claim, and that its path has no misleading form.
    /// Returns the message for the first violation, or null if there is none.</summary>
    private static string? ProblemOf(SnapshotDestination destination)
    {
        object?[] stores = [destination.PersistentVolumeClaim, destination.S3, destination.Gcs, destination.Azure];
        if (stores.Count(each => each is not null) != 1)
            return "Set exactly one of spec.destination.persistentVolumeClaim and spec.destination.s3, gcs or azure.";
        return Regex.IsMatch(AllowedDestinations.FolderOf(destination), Patterns.MisleadingPath)
            ? $"The path or prefix in spec.destination {Patterns.MisleadingPathText}."
            : null;
    }

    private static string NotAllowed(V1KvSnapshot snapshot) =>
        $"The KvCluster {snapshot.Spec.Cluster} does not allow snapshots to " +
        $"{AllowedDestinations.Describe(snapshot.Spec.Destination)}. Add it to spec.allowedSnapshotDestinations.";

    /// <summary>Whether a Job may contact the bucket that holds a KvSnapshot's existing file. Every request carries
    /// credentials, which the creator of the KvSnapshot may not be allowed to read, so a KvCluster in the namespace
    /// must allow the bucket. A claim needs no credentials, and is always allowed.</summary>
    private async Task<bool> MayContactAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken)
    {
        SnapshotDestination destination = snapshot.Spec.Destination;
        if (StoreAccess.Of(destination).Root is null)
            return true;
        V1KvCluster? ownCluster =
            await client.GetAsync<V1KvCluster>(snapshot.Spec.Cluster, snapshot.Namespace(), cancellationToken);

        // A snapshot that this operator has started has passed the check before. That does not hold for a status that
        // was restored from an annotation, which users can forge.
        bool wasAllowed = snapshot.Status is { StartedAt: not null, Restored: not true };
        if (wasAllowed && ownCluster?.Spec.AllowedSnapshotDestinations is null)
            return true;
        if (ownCluster is not null)
        {
            var layout = new ClusterLayout(ownCluster, new OperatorDefaults());
            if (await IsAllowedAsync(destination, layout, cancellationToken))
                return true;
        }

        // After a disaster, the cluster that replaces the lost one may have another name, and its spec may name only
        // the KvSnapshot and not the bucket. So any cluster in the namespace can allow the access.
        IList<V1KvCluster> clusters =
            await client.ListAsync<V1KvCluster>(snapshot.Namespace(), cancellationToken: cancellationToken);
        return clusters.Any(each => AllowsForLostCluster(each) || BootstrapsFromSnapshot(each));

        bool AllowsForLostCluster(V1KvCluster other) =>
            ownCluster is null && AllowedDestinations.Contain(other.Spec, destination);

        bool BootstrapsFromSnapshot(V1KvCluster other) =>
            other.Status?.ClusterId is null && other.Spec.Bootstrap?.FromSnapshot?.Name == snapshot.Name();
    }

    /// <summary>Whether snapshots of the cluster may go to this destination. Either the cluster's spec allows it, or
    /// the spec has no list of allowed destinations and the cluster already has a verified snapshot there.</summary>
    private async Task<bool> IsAllowedAsync(
        SnapshotDestination destination, ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (AllowedDestinations.Contain(layout.Spec, destination))
            return true;
        return await IsInUseAsync(destination, layout, cancellationToken);
    }

    /// <summary>Returns the message that says why a new snapshot may not be written to its destination: the cluster
    /// does not allow it, or it is a member's data volume. The result is null if the destination may be used.</summary>
    private async Task<string?> FindForbiddenAsync(
        V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken cancellationToken) =>
        await IsAllowedAsync(snapshot.Spec.Destination, layout, cancellationToken)
            ? await FindMemberVolumeAsync(snapshot.Namespace(), snapshot.Spec.Destination, cancellationToken)
            : NotAllowed(snapshot);

    /// <summary>Whether the cluster has no spec.allowedSnapshotDestinations, but already has a verified snapshot in
    /// this bucket. Scripts that predate that field can thus keep using their bucket until the field is set.</summary>
    private async Task<bool> IsInUseAsync(
        SnapshotDestination destination, ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (layout.Spec.AllowedSnapshotDestinations is not null)
            return false;
        IList<V1KvSnapshot> snapshots =
            await client.ListAsync<V1KvSnapshot>(layout.Namespace, cancellationToken: cancellationToken);
        return snapshots.Any(each => AllowedDestinations.IsProvenBy(each, layout, destination));
    }

    /// <summary>Returns the message that rejects a backup destination whose claim is the data volume of a member; null
    /// for any other destination.</summary>
    private async Task<string?> FindMemberVolumeAsync(
        string? @namespace, SnapshotDestination destination, CancellationToken cancellationToken)
    {
        if (destination.PersistentVolumeClaim?.ClaimName is not { } name)
            return null;
        V1PersistentVolumeClaim? claim =
            await client.GetAsync<V1PersistentVolumeClaim>(name, @namespace, cancellationToken);
        return claim?.GetLabel(Names.Member) is { } member
            ? $"The claim {name} is the data volume of the member {member}. Use a separate claim for snapshots."
            : null;
    }

    /// <summary>Checks that a Secret which a Job needs exists and is complete. Returns the problem, or null if there is
    /// none.</summary>
    /// <param name="missingIn">Returns the required keys that the Secret lacks.</param>
    private async Task<Assessment?> CheckSecretAsync(
        string? @namespace,
        string name,
        Func<V1Secret, IReadOnlyList<string>> missingIn,
        CancellationToken cancellationToken)
    {
        V1Secret? secret = await client.GetAsync<V1Secret>(name, @namespace, cancellationToken);
        if (secret is null)
            return Assessment.Problem(Reasons.SecretMissing, $"The Secret {name} does not exist in this namespace.");
        IReadOnlyList<string> missing = missingIn(secret);
        return missing.Count == 0
            ? null
            : Assessment.Problem(
                Reasons.SecretIncomplete, $"The Secret {name} is missing {string.Join(", ", missing)}.");
    }
}
