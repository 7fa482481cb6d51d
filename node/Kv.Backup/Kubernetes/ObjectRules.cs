using Mvccpb;

namespace Kv.Backup;

/// <summary>Decides by an object's kind and content whether it comes back. <see cref="ObjectGraph"/> then looks at
/// its owners.</summary>
internal sealed class ObjectRules(ControlPlane plane, StorageOwners storage, KeyReader old, KeyReader live)
{
    private readonly Dictionary<string, bool> _hasStatus = [];
    private Dictionary<string, ObjectName?>? _addressHolders;

    /// <summary>Whether the user wants a resource back that normally follows the present, such as the nodes.</summary>
    public Func<string, bool> IsAskedFor { get; init; } = _ => false;

    /// <param name="fields">Null if the value is encrypted.</param>
    /// <param name="now">What the key holds in the running cluster.</param>
    public async Task<(UndoAction Fate, string? Note)> DecideAsync(
        LostObject lost, KeyValue stored, ObjectFields? fields, KeyValue? now)
    {
        (UndoAction, string?)? present = now is null ? null : Compare(lost, stored, now);
        if (await IsLeftAsync(lost, fields))
            return (UndoAction.Left, null);
        if (present is { } found && fields?.IsBeingDeleted != true)
            return found;
        lost.Expires = lost.Resource == "jobs" && fields?.Spec.Has(8, "ttlSecondsAfterFinished") == true;
        if (fields?.IsBeingDeleted != true && await storage.FindEndangeredAsync(lost, fields) is { } data)
            return (UndoAction.Withheld, $"its old state may make a controller delete {data.Title}; use kubectl");
        return (lost.Resource, fields) switch
        {
            (Resources.Claims, { IsBeingDeleted: true } ending) => (UndoAction.Withheld,
                $"it was already being deleted; to get its volume {ending.Spec.Text(3, "volumeName")}, name an "
                + "earlier moment"),
            (_, { IsBeingDeleted: true }) => (UndoAction.Left, null),
            ("pods", _) => (UndoAction.Withheld, "it has no owner, and its containers are gone; create it again"),
            ("jobs", null) => (UndoAction.Withheld, "it is encrypted, so it may be unfinished, and would run again"),
            (Resources.CronJobs, null) => (UndoAction.Withheld, "it is encrypted, and would repeat its latest run"),
            ("jobs", { } job) when !HasFinished(job) =>
                (UndoAction.Withheld, "it had not finished, and would repeat its work"),
            (Resources.Services, null) => (UndoAction.Create, "it is encrypted, so check that its address is free"),
            (Resources.Services, { } service) when await FindTakenAddressAsync(lost, service) is { } taken =>
                (UndoAction.Withheld, taken),
            (Resources.Claims, null) => (UndoAction.Create, "it is encrypted, so check that its volume still exists"),
            (Resources.Claims, { } claim) => (UndoAction.Create, await FindVolumeFaultAsync(lost, claim)),
            (Resources.Volumes or Resources.SnapshotContents, _) when !IsRetained(fields ?? default) =>
                await DecideDeletableAsync(lost, fields),
            _ => (UndoAction.Create, null),
        };
    }

    /// <summary>Whether Kubernetes keeps an object up to date by itself. Old endpoints, for example, would send traffic
    /// to addresses that other pods may have by now.</summary>
    public async Task<bool> IsLeftAsync(LostObject lost, ObjectFields? value) => (lost.Resource, lost.References) switch
    {
        ("pods", _) => value is null || lost.References.Count > 0,
        ("endpointslices", [{ Kind: "Service" } owner]) => await HasSelectorAsync(lost.Namespace, owner.Name),
        ("endpointslices", [{ Kind: "Endpoints" }]) => true,
        ("endpointslices", _) => value is null || (lost.Namespace, lost.Name) == ("default", "kubernetes"),
        (Resources.ApiServices, _) => value?.HasLabel("kube-aggregator.kubernetes.io/automanaged") == true,
        (Resources.Endpoints, _) => await HasSelectorAsync(lost.Namespace, lost.Name),
        _ => Resources.IsObserved(lost.Resource) && !IsAskedFor(lost.Resource),
    };

    /// <summary>Whether the status of a resource's objects is separate from what users write.</summary>
    public async Task<bool> HasStatusAsync(string resource)
    {
        if (_hasStatus.TryGetValue(resource, out bool known))
            return known;
        KeyValue? definition = await live.GetAsync(plane.KeyOf(Resources.DefinitionOf(resource)));
        ObjectFields spec = (definition is null ? null : ObjectFields.Of(definition.Value))?.Spec ?? default;
        return _hasStatus[resource] = Resources.HasStatus(resource)
            || spec.All(0, "versions").Append(spec).Any(each => each.Part(0, "subresources").Has(0, "status"));
    }

    /// <summary>Decides about an object whose key exists in the running cluster.</summary>
    public static (UndoAction Fate, string? Note) Compare(LostObject lost, KeyValue stored, KeyValue now)
    {
        var fields = ObjectFields.Of(now.Value);
        if (fields?.IsBeingDeleted == true)
            return (UndoAction.Withheld, "it is still being deleted; run the undo again when it is gone");
        bool isReadable = lost.Uid is not null && fields is not null;
        bool isSame = isReadable
            ? lost.Uid == fields?.Uid
            : now.CreateRevision == stored.CreateRevision || now.Value == stored.Value;
        (lost.Incarnation, lost.IsReplaced) = (now.CreateRevision, !isSame);
        bool isReplaceable = lost.Resource is Resources.Namespaces or Resources.Definitions
            || Resources.IsInEveryNamespace(lost.Resource, lost.Name);
        string holder = isReadable ? "a new object has" : "an encrypted object, which may be a new one, has";
        return isSame || isReplaceable
            ? (UndoAction.Present, null)
            : (UndoAction.Withheld, $"{holder} its name; delete that one, and run the undo again");
    }

    private static bool IsRetained(ObjectFields volume) =>
        volume.Spec.Text(5, "persistentVolumeReclaimPolicy") == "Retain"
        || volume.Spec.Text(0, "deletionPolicy") == "Retain";

    private static bool HasFinished(ObjectFields job) => job.Status.All(1, "conditions")
        .Exists(each => each.Text(1, "type") is "Complete" or "Failed" && each.Text(2, "status") == "True");

    private static IEnumerable<string> AddressesOf(ObjectFields service) =>
        service.Spec.All(18, "clusterIPs").Append(service.Spec.Part(3, "clusterIP"))
            .Where(each => each.Value is not ("" or "None")).Select(each => $"address {each.Value}")
            .Concat(service.Spec.All(1, "ports").Select(each => each.Number(5, "nodePort"))
                .Append(service.Spec.Number(12, "healthCheckNodePort"))
                .Where(port => port > 0).Select(port => $"node port {port}"));

    private async Task<bool> HasSelectorAsync(string? space, string service) =>
        (space, service) == ("default", "kubernetes") // the API servers write these endpoints themselves
        || (plane.KeyOf(Resources.Services, $"{space}/{service}") is var key
            && (await old.GetAsync(key) ?? await live.GetAsync(key)) is { } stored
            && ObjectFields.Of(stored.Value)?.Spec.Has(2, "selector") != false);

    // Kubernetes deletes such a volume's data if it sees the volume without its claim.
    private async Task<(UndoAction Fate, string? Note)> DecideDeletableAsync(LostObject lost, ObjectFields? fields)
    {
        const string Gone = "its data may have been deleted with it";
        if (lost.Resource != Resources.Volumes || fields is not { } volume)
            return (UndoAction.Withheld, $"{Gone}, or would be now; create it again");
        if (!IsAskedFor(lost.Resource))
            return (UndoAction.Withheld, $"{Gone}; if not, undo with this key as the prefix");
        ObjectFields reference = volume.Spec.Part(4, "claimRef");
        if (reference.Text(4, "uid") is not { Length: > 0 } uid)
            return (UndoAction.Create, null);
        lost.Claim = new ObjectName(Resources.Claims, reference.Text(2, "namespace"), reference.Text(3, "name"));
        KeyValue? claim = await old.GetAsync(plane.KeyOf(lost.Claim.Value));
        return claim is not null && ObjectFields.Of(claim.Value)?.Uid == uid
            ? (UndoAction.Create, null)
            : (UndoAction.Withheld, "its claim was already gone, so Kubernetes would delete its data");
    }

    private async Task<string?> FindTakenAddressAsync(LostObject lost, ObjectFields service)
    {
        if (_addressHolders is null)
        {
            _addressHolders = [];
            await foreach (KeyValue other in live.ListAsync(plane.KeyOf(Resources.Services, "")))
            {
                foreach (string address in AddressesOf(ObjectFields.Of(other.Value) ?? default))
                    _addressHolders[address] = plane.Parse(other.Key);
            }
        }

        foreach (string address in AddressesOf(service))
        {
            if (_addressHolders.GetValueOrDefault(address) is { } holder && plane.KeyOf(holder) != lost.Key)
            {
                return $"the Service {holder.Namespace}/{holder.Name} has taken its {address}; run the undo again "
                    + "once that Service is deleted, or create this one anew";
            }
        }

        return null;
    }

    // Such a claim comes back all the same. Without it, a StatefulSet would start on a new, empty volume.
    private async Task<string?> FindVolumeFaultAsync(LostObject lost, ObjectFields claim)
    {
        if (claim.Spec.Text(3, "volumeName") is not { Length: > 0 } name)
            return null;
        KeyValue? stored = await live.GetAsync(plane.KeyOf(Resources.Volumes, name));
        ObjectFields volume = (stored is null ? null : ObjectFields.Of(stored.Value)) ?? default;
        string holder = volume.Spec.Part(4, "claimRef").Text(4, "uid");
        lost.MissingVolume = stored is null ? name : null;
        if (stored is null || volume.IsBeingDeleted)
            return Describe("was deleted");
        return holder == "" || holder == claim.Uid ? null : Describe("belongs to another claim now");

        string Describe(string fault) =>
            $"its volume {name} {fault}, so its pods will wait; restore it, or delete the claim to start empty";
    }
}
