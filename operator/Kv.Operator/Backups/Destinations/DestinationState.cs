using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Destinations;

/// <summary>A destination with its Secret or claim as they are now. Each result about a destination is stored with one
/// of these hashes, and counts only while that hash stays the same.</summary>
/// <param name="AccessHash">Covers all that decides whether a Job reaches the files.</param>
internal sealed record DestinationState(SnapshotDestination Destination, string AccessHash)
{
    private const int RetryStepsMax = 4;

    /// <summary>The result of the access test for this very state; null where none runs.</summary>
    public V1Condition? Access { get; init; }

    public string Place => AllowedDestinations.Describe(Destination);

    public IList<string> Recipients => Destination.Encryption?.Recipients ?? [];

    /// <summary>Covers the access and the recipients.</summary>
    public string Hash => ShortHash.Of(string.Join('\n', [AccessHash, .. Recipients.Order(StringComparer.Ordinal)]));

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

        // As in ToolPod. A service account can carry a workload identity, which matters only for a bucket.
        string? account = store.Root is null
            ? null
            : folder.ServiceAccountName ?? layout.Spec.Snapshots?.ServiceAccountName ??
                layout.Working.Spec.Scheduling?.ServiceAccountName;
        string?[] parts = [AllowedDestinations.Describe(destination), store.Secret, version, account, .. store.Flags()];
        List<string> variables = store.Root is null ? [] : await VariablesAsync(client, layout.Working, token);
        return new DestinationState(destination, ShortHash.Of(string.Join('\n', parts.Concat(variables))));
    }

    /// <summary>The variables that Jobs get, such as a proxy.</summary>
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

    /// <summary>Whether the snapshot has this folder and these recipients.</summary>
    public bool Matches(V1KvSnapshot snapshot) =>
        AllowedDestinations.Describe(snapshot.Spec.Destination) == Place &&
        Recipients.ToHashSet().SetEquals(snapshot.Spec.Destination.Encryption?.Recipients ?? []);

    /// <summary>Whether the snapshot was started in this very state.</summary>
    public bool HasWritten(V1KvSnapshot snapshot) => Matches(snapshot) && snapshot.Status.AccessHash == AccessHash;

    /// <summary>Whether a Job has shown that a successful snapshot can be read in this state.</summary>
    public bool Reaches(V1KvSnapshot snapshot) =>
        HasWritten(snapshot) || (MayReach(snapshot) && Access?.Status == "True");

    /// <summary>Whether the access test has shown that, or still may. It cannot for a claim that was replaced. The
    /// snapshots of operators before 10.4.0 have no hash.</summary>
    public bool MayReach(V1KvSnapshot snapshot) =>
        Matches(snapshot) && Access is { Status: "True" } or { Reason: "Checking" } &&
        (Destination.PersistentVolumeClaim is null || snapshot.Status.AccessHash is null);

    /// <summary>When to repeat a failed snapshot: after 1, 4, 16, 64 and then always 256 minutes, or as soon as the
    /// access test begins to pass.</summary>
    public DateTime RetryTimeOf(V1KvSnapshot failed, int retries) =>
        Access is { Status: "True" } && Access.LastTransitionTime > SnapshotReport.TimeOf(failed)
            ? SnapshotReport.TimeOf(failed)
            : SnapshotReport.TimeOf(failed).AddMinutes(Math.Pow(4, Math.Min(retries, RetryStepsMax)));
}
