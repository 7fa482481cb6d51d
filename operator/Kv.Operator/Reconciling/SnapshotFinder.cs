using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Planning;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Reconciling;

/// <summary>Locates the snapshot for a bootstrap or recovery and checks that it can be read. Makes no requests if
/// neither is pending.</summary>
public sealed class SnapshotFinder(IKubernetesClient client)
{
    /// <returns>The source or a problem; both are null if no snapshot is needed.</returns>
    public async Task<(RestoreSource? Source, string? Problem)> FindAsync(
        ClusterLayout layout, ClusterRecord record, RecoveryRequest? request, CancellationToken cancellationToken)
    {
        string asked = request is { Problem: null } ? request.Snapshot : "";
        string recovering = record.Recovery is { Step: RecoveryStep.Clearing or RecoveryStep.Seeding } under
            ? under.Snapshot
            : "";
        bool isToForm = record.ClusterId == 0;
        if (recovering.Length > 0 && isToForm)
            return await FindAsync(layout, recovering, SnapshotSource.DefaultBump, cancellationToken);
        if (asked.Length > 0 && !isToForm)
            return await FindAsync(layout, asked, SnapshotSource.DefaultBump, cancellationToken);
        if (!isToForm || layout.Spec.Bootstrap?.FromSnapshot is not { } desired)
            return (null, null);

        if (desired.Name is { } name)
            return await FindAsync(layout, name, desired.BumpRevision, cancellationToken);
        return desired.Location is { } location
            ? await CheckAsync(layout, SourceOf(location, desired.BumpRevision), cancellationToken)
            : (null, "spec.bootstrap.fromSnapshot must set name or location.");
    }

    private async Task<(RestoreSource? Source, string? Problem)> FindAsync(
        ClusterLayout layout, string name, long bump, CancellationToken cancellationToken)
    {
        V1KvSnapshot? snapshot = await client.GetAsync<V1KvSnapshot>(name, layout.Namespace, cancellationToken);
        if (snapshot is null)
            return (null, $"The KvSnapshot {name} does not exist in this namespace.");
        if (snapshot.Status is not { Phase: SnapshotReport.Done, Location.Length: > 0 })
        {
            string phase = snapshot.Status?.Phase is { Length: > 0 } known ? known : "not started";
            return (null, $"The KvSnapshot {name} cannot be restored because it is not Done (phase: {phase}).");
        }

        return SourceOf(snapshot, bump) is { } source
            ? await CheckAsync(layout, source, cancellationToken)
            : (null, $"The KvSnapshot {name} has an invalid location, {snapshot.Status.Location}.");
    }

    private async Task<(RestoreSource? Source, string? Problem)> CheckAsync(
        ClusterLayout layout, RestoreSource source, CancellationToken cancellationToken)
    {
        if (source.ClaimName is { } claim &&
            await client.GetAsync<V1PersistentVolumeClaim>(claim, layout.Namespace, cancellationToken) is null)
        {
            return (null, $"The snapshot's PersistentVolumeClaim {claim} does not exist.");
        }

        if (source.CredentialsSecret is not { } secretName)
            return (source, null);
        V1Secret? secret = await client.GetAsync<V1Secret>(secretName, layout.Namespace, cancellationToken);
        string[] missing =
        [
            .. S3Access.RequiredKeys(secret).Where(key => secret?.Data?.ContainsKey(key) != true),
        ];
        if (secret is null)
            return (null, $"The Secret {secretName} with the snapshot's S3 credentials does not exist.");
        return missing.Length == 0
            ? (source, null)
            : (null, $"The Secret {secretName} is missing {string.Join(" and ", missing)}.");
    }

    internal static RestoreSource SourceOf(SnapshotLocation location, long bump) => location switch
    {
        { PersistentVolumeClaim: { } claim } => new RestoreSource(VolumePreparation.UrlOf(claim.Path), bump)
        {
            ClaimName = claim.ClaimName,
        },
        _ => new RestoreSource(VolumePreparation.UrlOf(location.S3!.Bucket, location.S3.Key), bump)
        {
            CredentialsSecret = location.S3.CredentialsSecret,
            Endpoint = location.S3.Endpoint,
            Region = location.S3.Region,
        },
    };

    /// <summary>The snapshot's status.location is a URL for S3 and a path for a volume.</summary>
    private static RestoreSource? SourceOf(V1KvSnapshot snapshot, long bump)
    {
        string location = snapshot.Status.Location!;
        SnapshotDestination destination = snapshot.Spec.Destination;
        if (destination.PersistentVolumeClaim is { } claim && !location.Contains("://", StringComparison.Ordinal))
        {
            string url = VolumePreparation.UrlOf(location.TrimStart('/'));
            return new RestoreSource(url, bump) { ClaimName = claim.ClaimName, Sha256 = HashOf(snapshot) };
        }

        return destination.S3 is { } store && location.StartsWith("s3://", StringComparison.Ordinal)
            ? new RestoreSource(location, bump)
            {
                Sha256 = HashOf(snapshot),
                CredentialsSecret = store.CredentialsSecret,
                Endpoint = store.Endpoint,
                Region = store.Region,
            }
            : null;
    }

    private static string? HashOf(V1KvSnapshot snapshot) =>
        snapshot.Status.Sha256 is { Length: > 0 } hash ? hash : null;
}
