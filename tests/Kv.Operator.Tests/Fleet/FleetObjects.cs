using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Reconciling;

namespace Kv.Operator.Tests.Fleet;

/// <summary>Creates the nodes, and a cluster with the production values and one KvUser.</summary>
internal sealed class FleetObjects(IKubernetesClient client)
{
    /// <summary>The production values keep a daily snapshot for 30 days.</summary>
    private const int SnapshotsKept = 30;

    private static readonly string Identity = $"AGE-SECRET-KEY-{BackupWorld.Keys[0].Private}";

    private readonly string _values = File.ReadAllText(Path.Combine(ChartFiles.Cluster, "values-production.yaml"));

    public Task CreateNodeAsync(int number) => client.CreateAsync(new V1Node
    {
        Metadata = new()
        {
            Name = FleetNames.NodeName(number),
            Labels = new Dictionary<string, string> { ["topology.kubernetes.io/zone"] = $"zone-{number % 3}" },
        },
    });

    public async Task CreateClusterAsync(FleetNames names)
    {
        (string name, string space) = (names.Cluster, names.Namespace);
        await client.CreateAsync(new V1Namespace { Metadata = new() { Name = space } });
        await CreateSecretAsync("s3-access", space, ("accessKeyId", "id"), ("secretAccessKey", "key"));

        KvClusterSpec spec = KubernetesYaml.Deserialize<V1KvCluster>(_values).Spec;
        spec.Snapshots!.Destination.S3!.Bucket = "backups";
        spec.Snapshots.Destination.Encryption!.Recipients = BackupKeys.RecipientsOf(Identity);
        spec.Snapshots.Schedule = "30 3 1 1 *"; // A run must not fall into the measurement by chance.

        // The test's API server enforces no admission policy. With one, this costs a request in ten minutes.
        spec.DeletionProtection = false;
        await CreateSecretAsync($"{name}-backup-identity", space, ("identity", Identity));
        await client.CreateAsync(
            new V1KvCluster { Metadata = new() { Name = name, NamespaceProperty = space }, Spec = spec });
        await client.CreateAsync(new V1KvUser
        {
            Metadata = new() { Name = $"{name}-app", NamespaceProperty = space },
            Spec = new() { Cluster = name, Permissions = [new() { Prefix = "/app/", Access = KeyAccess.ReadWrite }] },
        });
    }

    /// <summary>Copies keep only the user's certificate, which may expire a second after the members' old ones. If
    /// that changed their status, each would read four Secrets at its next poll, as after any renewal.</summary>
    public async Task RecordExpiryOfCopiesAsync(FleetNames names)
    {
        V1Secret? user = await client.GetAsync<V1Secret>($"{names.Cluster}-user-tls", names.Namespace);
        using X509Certificate2 kept = X509CertificateLoader.LoadCertificate(user!.Data["tls.crt"]);
        V1KvCluster cluster = Assert.Single(await client.ListAsync<V1KvCluster>());
        V1KvCluster changed = KubernetesJson.Clone(cluster);
        changed.Status.CertificatesExpireAt = kept.NotAfter.ToUniversalTime();
        await client.PatchStatusAsync(cluster, changed, CancellationToken.None);
    }

    /// <summary>Adds the snapshots of a month, as copies of a cluster's first one.</summary>
    public async Task AgeAsync(V1KvSnapshot first)
    {
        for (int day = 1; day < SnapshotsKept; day++)
        {
            V1KvSnapshot copy = KubernetesJson.Clone(first);
            DateTime time = first.Status.StartedAt!.Value.AddDays(-day);
            string name = $"{first.Spec.Cluster}-{time:yyyyMMdd-HHmm}-{first.Name()[^4..]}";
            (copy.Metadata.Name, copy.Metadata.ResourceVersion, copy.Metadata.Uid) = (name, null, null);
            copy.Metadata.ManagedFields = null;
            V1KvSnapshot created = await client.CreateAsync(copy);

            V1KvSnapshot done = KubernetesJson.Clone(created);
            done.Status = copy.Status;
            done.Status.Location = first.Status.Location!.Replace(first.Name(), name, StringComparison.Ordinal);
            (done.Status.StartedAt, done.Status.CompletedAt, done.Status.Owner) = (time, time, null);
            V1KvSnapshot stored = await client.PatchStatusAsync(created, done);

            V1KvSnapshot recorded = KubernetesJson.Clone(stored);
            recorded.SetAnnotation(SnapshotNames.Record, SnapshotRecord.UpdateOf(stored));
            await client.PatchAsync(stored, recorded);
        }
    }

    /// <summary>Whether the operator has listed all of a cluster's snapshots in the Secret for them.</summary>
    public async Task<bool> AreSnapshotsListedAsync(FleetNames names)
    {
        V1Secret? ledger = await client.GetAsync<V1Secret>(names.Cluster + Names.SnapshotFilesSuffix, names.Namespace);
        return ledger is not null && SnapshotsKept ==
            KubernetesJson.Deserialize<V1KvSnapshot[]>(PackedData.Unpack(ledger.Data[SnapshotLedger.Key])).Length;
    }

    private Task<V1Secret> CreateSecretAsync(string name, string space, params (string Key, string Value)[] data) =>
        client.CreateAsync(new V1Secret
        {
            Metadata = new() { Name = name, NamespaceProperty = space },
            Data = data.ToDictionary(each => each.Key, each => Encoding.UTF8.GetBytes(each.Value)),
        });
}
