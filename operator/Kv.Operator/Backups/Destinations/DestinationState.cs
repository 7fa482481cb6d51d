using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Destinations;

/// <summary>A backup destination, with hashes of the present state of its settings and of its Secret or claim. Each
/// result about a destination, such as that of an access test, is stored with one of these hashes, and counts only
/// while that hash stays the same.</summary>
/// <param name="AccessHash">A hash of everything that decides whether a Job can reach the destination's files.</param>
internal sealed record DestinationState(SnapshotDestination Destination, string AccessHash)
{
    private const int RetryStepsMax = 4;

    /// <summary>Whether a Job can access the destination with its present settings and credentials; null if no access
    /// test runs for this destination.</summary>
    public AccessResult? Access { get; init; }

    public string Place => AllowedDestinations.Describe(Destination);

    public IList<string> Recipients => Destination.Encryption?.Recipients ?? [];

    /// <summary>A hash of both <see cref="AccessHash"/> and the public keys for which backups are encrypted. When it
    /// changes, earlier backups no longer show that the present settings work.</summary>
    public string Hash => ShortHash.Of(string.Join('\n', [AccessHash, .. Recipients.Order(StringComparer.Ordinal)]));

    /// <summary>Reads the Secrets or the claim that a backup destination depends on, and hashes their state together
    /// with the destination's settings. Callers compare that hash with a stored one, to learn whether an earlier result
    /// about the destination still counts.</summary>
    public static async Task<DestinationState> ReadAsync(
        IKubernetesClient client, BackupFolder folder, CancellationToken token)
    {
        (ClusterLayout layout, SnapshotDestination destination) = folder;
        var store = StoreAccess.Of(destination);
        string? version = store switch
        {
            { Secret: { } name } => (await client.GetAsync<V1Secret>(name, layout.Namespace, token))?.Fingerprint(),
            { Claim: { } name } =>
                (await client.GetAsync<V1PersistentVolumeClaim>(name, layout.Namespace, token))?.Uid(),
            _ => null,
        };

        // The service account is chosen in the same order as ToolPod chooses it for a Job. It is part of the hash only
        // for a bucket, because it can carry a workload identity, which a claim does not use.
        string? account = store.Root is null
            ? null
            : folder.ServiceAccountName ?? layout.Spec.Snapshots?.ServiceAccountName ??
                layout.Working.Spec.Scheduling?.ServiceAccountName;
        string?[] parts = [AllowedDestinations.Describe(destination), store.Secret, version, account, .. store.Flags()];
        List<string> variables = store.Root is null ? [] : await VariablesAsync(client, layout.Working, token);
        return new DestinationState(destination, ShortHash.Of(string.Join('\n', parts.Concat(variables))));
    }

    /// <summary>Lists the variables from spec.env that Jobs get, such as a proxy's address, as NAME=value. A value that
    /// comes from a Secret is represented by the Secret's fingerprint.</summary>
    private static async Task<List<string>> VariablesAsync(
        IKubernetesClient client, ClusterLayout layout, CancellationToken token)
    {
        List<string> found = [];
        foreach (EnvVariable variable in layout.Spec.Env ?? [])
        {
            if (variable.Name.StartsWith(EnvVariable.Prefix, StringComparison.Ordinal))
                continue;
            string? value = variable.ValueFrom?.SecretKeyRef is { } from
                ? from.Key + (await client.GetAsync<V1Secret>(from.Name, layout.Namespace, token))?.Fingerprint()
                : variable.Value;
            found.Add($"{variable.Name}={value}");
        }

        return found;
    }

    /// <summary>Whether a KvSnapshot names this destination's folder, and is encrypted for the same public
    /// keys.</summary>
    public bool Matches(V1KvSnapshot snapshot) =>
        AllowedDestinations.Describe(snapshot.Spec.Destination) == Place &&
        Recipients.ToHashSet().SetEquals(snapshot.Spec.Destination.Encryption?.Recipients ?? []);

    /// <summary>Whether a snapshot was started with this destination's present folder, recipients and
    /// credentials.</summary>
    public bool HasWritten(V1KvSnapshot snapshot) => Matches(snapshot) && snapshot.Status.AccessHash == AccessHash;

    /// <summary>Whether a Job has shown that a successful snapshot can be read with the destination's present settings
    /// and credentials. Either the snapshot was written with them, or they have passed the test of their
    /// permissions.</summary>
    public bool Reaches(V1KvSnapshot snapshot) =>
        HasWritten(snapshot) || (MayReach(snapshot) && Access?.Outcome == AccessOutcome.Passed);

    /// <summary>Whether the test of the destination's permissions has shown that the snapshot's file can be reached, or
    /// is still running and may show it. For a PersistentVolumeClaim the test proves nothing, because the claim may
    /// have been replaced by an empty one. The test is accepted for a claim only if an operator before 10.4.0 took the
    /// snapshot, because such a snapshot has no hash that could identify its claim.</summary>
    public bool MayReach(V1KvSnapshot snapshot)
    {
        if (!Matches(snapshot))
            return false;
        bool hasPassedOrIsChecking = Access?.Outcome is AccessOutcome.Passed or AccessOutcome.Running;
        bool isBucket = Destination.PersistentVolumeClaim is null;
        return hasPassedOrIsChecking && (isBucket || snapshot.Status.AccessHash is null);
    }

    /// <summary>Returns when to repeat a failed snapshot. The delay grows with the retries: 1, 4, 16, 64 and then
    /// always 256 minutes. There is no delay if the destination's access test has begun to pass since the
    /// failure.</summary>
    public DateTime RetryTimeOf(V1KvSnapshot failed, int retries)
    {
        DateTime failedAt = SnapshotReport.TimeOf(failed);
        bool hasAccessRecovered = Access is { Outcome: AccessOutcome.Passed } && Access.Since > failedAt;
        return hasAccessRecovered ? failedAt : failedAt.AddMinutes(Math.Pow(4, Math.Min(retries, RetryStepsMax)));
    }
}
