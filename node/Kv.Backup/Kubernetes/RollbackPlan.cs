using Mvccpb;

namespace Kv.Backup;

/// <summary>Decides what the undo for a prefix does with each object of a control plane that differs. Controllers act
/// on every write, so a plain copy of the old values could delete volumes and repeat finished work.</summary>
public sealed class RollbackPlan
{
    private readonly ControlPlane _plane;
    private readonly UndoOptions _options;
    private readonly KeyReader _old;
    private readonly ObjectRules _rules;
    private readonly ObjectGraph _graph;
    private readonly StorageOwners _storage;

    /// <param name="options">They must select only keys of the control plane's objects.</param>
    /// <param name="live">Reads the present state of the cluster.</param>
    public RollbackPlan(ControlPlane plane, UndoOptions options, KeyReader old, KeyReader live)
    {
        (_plane, _options, _old, _rules) = (plane, options, old, new ObjectRules(plane, old, live));
        (_graph, _storage) = (new ObjectGraph(plane, _rules, old, live), new StorageOwners(plane, old, live));
    }

    /// <param name="compared">Reads the cluster at the revision of the listing.</param>
    public async Task<IReadOnlyList<LostObject>> ReadAsync(KeyReader compared)
    {
        List<LostObject> earlier = [];
        List<LostObject> newer = [];
        await foreach ((KeyValue? then, KeyValue? now) in _options.CompareAsync(_old, compared))
        {
            ObjectName name = _plane.Parse((then ?? now)!.Key)!.Value;
            if (now is null)
            {
                earlier.Add(await _graph.DecideAsync(then!, name, now: null));
                continue;
            }

            var fields = ObjectFields.Of((then ?? now).Value);
            var lost = new LostObject(then ?? now, name, fields)
            {
                Compared = (now.ModRevision, ObjectFields.IntentOf(name.Resource, now.Value)),
            };
            (UndoAction fate, string? note) =
                then is null ? await DecideNewAsync(lost, fields) : await DecideChangedAsync(lost, then, fields, now);
            lost.Decide(fate, note);
            (then is null ? newer : earlier).Add(lost);
        }

        await _graph.LinkAsync(earlier);
        HashSet<string?> volumes =
            [.. earlier.Where(each => each is { Resource: Resources.Volumes, IsPut: true }).Select(each => each.Name)];
        foreach (LostObject claim in earlier.Where(each => each.IsPut && volumes.Contains(each.MissingVolume)))
            claim.Decide(claim.Fate, note: null);
        return [.. earlier, .. newer];
    }

    // Their controllers follow the owner back, and do so without an interruption of the service.
    private static bool FollowsOwner(LostObject lost) =>
        lost is { Resource: "replicasets" or "controllerrevisions" or "jobs", References.Count: > 0 };

    private async Task<(UndoAction Fate, string? Note)> DecideNewAsync(LostObject lost, ObjectFields? fields)
    {
        if (fields?.IsBeingDeleted == true || FollowsOwner(lost) || await _rules.IsLeftAsync(lost, fields)
            || Resources.IsInEveryNamespace(lost.Resource, lost.Name))
        {
            return (UndoAction.Left, null);
        }

        if (!_options.DeletesNew)
            return (UndoAction.KeepNew, null);
        return await FindReasonToKeepAsync(lost, fields) is { } reason
            ? (UndoAction.Withheld, $"it is new, but {reason}; delete it with kubectl if you want that")
            : (UndoAction.Delete, null);
    }

    private async Task<(UndoAction Fate, string? Note)> DecideChangedAsync(
        LostObject lost, KeyValue then, ObjectFields? fields, KeyValue now)
    {
        (UndoAction Fate, string? Note) present = ObjectRules.Compare(lost, then, now);
        (UndoAction Fate, string? Note) back = await _rules.DecideAsync(lost, then, fields, now: null);
        bool isSame = lost is { Incarnation: > 0, IsReplaced: false };
        bool isUnchanged = ObjectFields.IntentOf(lost.Resource, then.Value) == lost.Compared.Intent;
        if (back.Fate == UndoAction.Left || lost.Resource == "pods"
            || (isSame && (isUnchanged || FollowsOwner(lost) || lost.Resource == "jobs")))
        {
            return (UndoAction.Left, null);
        }

        if (lost.Incarnation == 0 || (!isSame && present.Fate == UndoAction.Present))
            return present;
        if (Resources.Storage.Contains(lost.Resource))
            return (UndoAction.Withheld, "it has changed, but stands for a volume's data; change it with kubectl");
        if (lost.Resource == Resources.Definitions)
            return (UndoAction.Withheld, "it has changed, but its objects may be stored in its new version");
        if (back.Fate != UndoAction.Create)
            return back;
        if (!isSame && await FindReasonToKeepAsync(lost, ObjectFields.Of(now.Value)) is { } reason)
            return (UndoAction.Withheld, $"a new object has its name, and {reason}");
        return await _storage.FindAsync(lost) is { IsNew: true } claim
            ? (UndoAction.Withheld, $"its old state may make a controller delete {claim.Title}; change it with kubectl")
            : (UndoAction.Update, back.Note);
    }

    /// <summary>Returns why the key of the present object must not be deleted; null if it may.</summary>
    private async Task<string?> FindReasonToKeepAsync(LostObject lost, ObjectFields? present)
    {
        if (Resources.Storage.Contains(lost.Resource))
            return "its deletion could delete a volume's data";
        if (lost.Resource is Resources.Namespaces or Resources.Definitions)
            return "it may hold other objects";
        if (await _storage.FindAsync(lost) is { } claim)
            return $"its deletion could delete {claim.Title}";
        return present?.Metadata.Has(14, "finalizers") == true ? "it has a finalizer, which must run" : null;
    }
}
