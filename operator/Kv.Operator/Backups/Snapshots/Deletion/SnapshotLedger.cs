using System.Text;
using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Backups.Snapshots.Deletion;

/// <summary>The Secret in which a cluster lists the snapshots whose files await retention. Each entry is a short copy
/// of a KvSnapshot, which takes the object's place once that is deleted. The entries are written while the objects
/// exist, because the operator may be down at the deletion. Like the CA's Secret, this Secret lasts as long as the
/// cluster's claims. If it is lost, the files without a KvSnapshot stay.</summary>
internal sealed class SnapshotLedger(
    IKubernetesClient client, ISnapshotEvents events, string @namespace, string cluster)
{
    public const string Key = "snapshots.json.gz";

    /// <summary>The most entries, which fit into a Secret. Beyond that, the oldest are dropped.</summary>
    public const int EntriesMax = 5000;

    /// <summary>An entry has this annotation if it was written from the last state of its KvSnapshot.</summary>
    private const string Final = "final";

    private static readonly string[] KeptAnnotations =
        [Names.ClusterUid, SnapshotNames.ImportedInto, DeletionWithFinalizer.HelmRelease, Final];

    private V1Secret? _found;
    private V1KvSnapshot[] _entries = [];

    private string Name => cluster + Names.SnapshotFilesSuffix;

    /// <summary>Brings the ledger up to date with the last state of a deleted KvSnapshot, which may have changed just
    /// before the deletion.</summary>
    public static async Task NoteDeletedAsync(
        IKubernetesClient client,
        ISnapshotEvents events,
        OperatorDefaults defaults,
        V1KvSnapshot snapshot,
        CancellationToken token)
    {
        var ledger = new SnapshotLedger(client, events, snapshot.Namespace() ?? "", snapshot.Spec.Cluster);
        await ledger.LoadAsync(token);
        if (ledger.IsToList(snapshot) || ledger._entries.Any(entry => entry.Uid() == snapshot.Uid()))
        {
            V1KvCluster? owner = await client.GetAsync<V1KvCluster>(snapshot.Spec.Cluster, snapshot.Namespace(), token);
            await ledger.SaveAsync(
                [snapshot], gone: [], owner is null ? null : new ClusterLayout(owner, defaults), token);
        }

        if (ledger.IsToList(snapshot))
        {
            events.Publish(snapshot, isWarning: false, "SnapshotRetained",
                $"The file {SnapshotStorage.Of(snapshot).Location} is kept because only retention deletes the file " +
                $"of an automatic snapshot, unless the KvSnapshot has the annotation {SnapshotNames.DeleteFile}=true.");
        }
    }

    /// <summary>Says why retention must keep the file of an entry; null if it may delete the file. A person may have
    /// set the policy Retain just before a deletion that the operator has not seen.</summary>
    public static string? FindReasonToKeep(V1KvSnapshot entry) => entry.GetAnnotation(Final) is null
        ? "the operator has not seen the deletion of its KvSnapshot, whose policy may have been changed to Retain"
        : null;

    /// <summary>Reads the ledger. Read the KvSnapshots afterwards, so that none of them is older than its entry.
    /// </summary>
    public async Task LoadAsync(CancellationToken token)
    {
        _found = await client.GetAsync<V1Secret>(Name, @namespace, token);
        _entries = [.. Parse(_found).OfType<V1KvSnapshot>().Where(IsValid)];

        // A Secret without owners was restored by a backup tool. Its entries are then as uncertain as the KvSnapshots
        // that were restored with it.
        foreach (V1KvSnapshot entry in _found?.OwnerReferences() is { Count: > 0 } ? [] : _entries)
            (entry.Status.Restored, entry.Status.Reverified) = (true, null);
    }

    /// <summary>Returns the entries whose KvSnapshots have been deleted. An entry is left out while a new KvSnapshot of
    /// its name is unfinished, because that object may take the file over.</summary>
    public V1KvSnapshot[] FindDeleted(IList<V1KvSnapshot> existing)
    {
        HashSet<string> unfinished =
            [.. existing.Where(each => !SnapshotReport.IsOver(each)).Select(each => each.Name())];
        return [.. Without(existing).Where(entry => !unfinished.Contains(entry.Name()))];
    }

    /// <summary>Stores the present state of some KvSnapshots, and keeps the other entries. A refusal is only reported,
    /// because it must stop neither the schedule nor a deletion.</summary>
    /// <param name="gone">The entries whose files are being deleted.</param>
    /// <param name="layout">Null if the cluster no longer exists.</param>
    public async Task SaveAsync(
        IList<V1KvSnapshot> present, IEnumerable<V1KvSnapshot> gone, ClusterLayout? layout, CancellationToken token)
    {
        V1KvSnapshot[] entries =
        [
            .. present.Where(IsToList).Concat(Without(present).Except(gone))
                .OrderByDescending(each => (SnapshotReport.TimeOf(each), each.Uid())).Take(EntriesMax).Select(Shorten),
        ];
        string json = KubernetesJson.Serialize(entries);
        if (json == KubernetesJson.Serialize(_entries.Select(Shorten).ToArray()) || (_found is null && layout is null))
            return;
        if (_found is not null && _found.GetLabel(Names.Cluster) != cluster)
        {
            Warn("The Secret belongs to something else. Delete it.");
            return;
        }

        try
        {
            await WriteAsync(PackedData.Pack(Encoding.UTF8.GetBytes(json)), layout, token);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            Warn($"The API server rejected the Secret: {exception.Status.Message}");
        }

        void Warn(string cause)
        {
            string text = $"The operator cannot list the snapshots in the Secret {Name}, so a snapshot's file stays " +
                $"for ever if its KvSnapshot is deleted. {cause}";
            if (layout is not null)
                events.Publish(layout.Cluster, isWarning: true, "DeletionBlocked", text);
        }
    }

    private static V1KvSnapshot?[] Parse(V1Secret? secret)
    {
        if (secret?.Data is not { } data || !data.TryGetValue(Key, out byte[]? packed))
            return [];
        try
        {
            return JsonSerializer.Deserialize<V1KvSnapshot?[]>(PackedData.Unpack(packed), KubernetesJson.Options) ?? [];
        }
        catch (Exception exception) when (exception is InvalidDataException or JsonException or FormatException)
        {
            return [];
        }
    }

    private static V1KvSnapshot Shorten(V1KvSnapshot snapshot)
    {
        KvSnapshotStatus status = KubernetesJson.Clone(snapshot.Status);
        (status.Conditions, status.ObservedGeneration) = (null, null);
        var metadata = new V1ObjectMeta
        {
            Name = snapshot.Name(),
            NamespaceProperty = snapshot.Namespace(),
            Uid = snapshot.Uid(),
            CreationTimestamp = snapshot.CreationTimestamp(),
            OwnerReferences = snapshot.OwnerReferences(),
            Labels = Only(snapshot.Labels(), SnapshotNames.AutomaticLabels),
            Annotations = Only(snapshot.Annotations(), KeptAnnotations),
        };
        if (snapshot.DeletionTimestamp() is not null)
            metadata.Annotations[Final] = "true";
        return new V1KvSnapshot { Metadata = metadata, Spec = snapshot.Spec, Status = status };

        static Dictionary<string, string> Only(IDictionary<string, string>? all, IEnumerable<string> keys) =>
            keys.Where(key => all?.ContainsKey(key) == true).ToDictionary(key => key, key => all![key]);
    }

    private bool IsToList(V1KvSnapshot snapshot) => snapshot.Spec.Cluster == cluster &&
        FileDeletion.AwaitsRetention(snapshot) && SnapshotLineage.OtherNamespaceOf(snapshot) is null;

    /// <summary>An entry's values become the arguments of a Job, and no CRD has checked them. So the entry must pass
    /// the same checks as the record in a KvSnapshot's annotation.</summary>
    private bool IsValid(V1KvSnapshot entry)
    {
        bool isComplete = entry is { Metadata: { Name: not null, Uid: not null }, Spec.Destination: not null };
        if (!isComplete || entry.Namespace() != @namespace || !IsToList(entry))
            return false;
        entry.SetAnnotation(SnapshotNames.Record, SnapshotRecord.UpdateOf(entry));
        return SnapshotRecord.Read(entry) is not null;
    }

    /// <summary>Returns the entries that none of the KvSnapshots stands for, either as the same object or as a restored
    /// or imported object with the same file.</summary>
    private IEnumerable<V1KvSnapshot> Without(IList<V1KvSnapshot> snapshots)
    {
        static (string, string?) FileOf(V1KvSnapshot each) => (each.Name(), each.Status.Location);
        HashSet<string> uids = [.. snapshots.Select(each => each.Uid())];
        HashSet<(string, string?)> files = [.. snapshots.Where(SnapshotReport.IsWhole).Select(FileOf)];
        return _entries.Where(entry => !uids.Contains(entry.Uid()) && !files.Contains(FileOf(entry)));
    }

    private async Task WriteAsync(byte[] packed, ClusterLayout? layout, CancellationToken token)
    {
        V1Secret secret = _found is null ? TlsSecrets.Build(layout!, Name, []) : KubernetesJson.Clone(_found);
        secret.Data = new Dictionary<string, byte[]> { [Key] = packed };
        if (layout is not null)
        {
            IList<V1PersistentVolumeClaim> claims =
                await client.ListAsync<V1PersistentVolumeClaim>(@namespace, $"{Names.Cluster}={cluster}", token);
            secret.SetAnnotation(Names.ClusterUid, layout.Uid);
            secret.Metadata.OwnerReferences = DataOwners.Of(layout, claims);
        }

        await (_found is null ? client.CreateAsync(secret, token) : client.PatchAsync(_found, secret, token));
    }
}
