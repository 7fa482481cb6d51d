using Google.Protobuf;
using Kv.Primitives;
using Mvccpb;

namespace Kv.Backup;

/// <summary>Decides what the undo for a prefix does with each object of a control plane that differs. Controllers act
/// on every write, so a plain copy of the old values could delete volumes and repeat finished work.</summary>
internal sealed class RollbackPlan
{
    private readonly ControlPlane _plane;
    private readonly UndoOptions _options;
    private readonly ObjectRules _rules;
    private readonly ObjectGraph _graph;
    private readonly StorageOwners _storage;
    private readonly List<LostObject> _earlier = [];
    private readonly List<LostObject> _newer = [];

    /// <summary>The objects of the plan that exist in the running cluster, each as it is there.</summary>
    private readonly List<(LostObject Lost, string Uid, OwnerReference[] Owners)> _present = [];

    private RollbackPlan(ControlPlane plane, UndoOptions options, KeyReader old, KeyReader live, bool wasWiped)
    {
        (_plane, _options, _storage) = (plane, options, new StorageOwners(plane, space: null, old, live));
        _rules = new ObjectRules(plane, _storage, old, live)
        {
            IsAskedFor = resource => options.Prefix.Span.StartsWith(plane.KeyOf(resource, "").Span[..^1])
                || (wasWiped && resource is Resources.Nodes or Resources.Volumes or "csinodes" or "volumeattachments"),
        };
        _graph = new ObjectGraph(plane, _rules, old, live);
    }

    /// <param name="live">Reads the present state of the cluster.</param>
    public static async Task<RollbackPlan> BeginAsync(
        ControlPlane plane, UndoOptions options, KeyReader old, KeyReader live)
    {
        // Kubernetes never deletes this namespace. If it was deleted, a client of the store has deleted the keys.
        ByteString landmark = plane.KeyOf(Resources.Namespaces, "kube-system");
        KeyValue? then = await old.GetAsync(landmark);
        if (then is null && options.DeletesNew)
        {
            throw new CommandFailedException(
                $"the control plane {plane.Prefix} did not exist at that moment, so --delete-new would delete all its "
                + "objects; name a later moment, or another prefix");
        }

        bool wasWiped = landmark.Span.StartsWith(options.Prefix.Span) && then is not null
            && (await live.GetAsync(landmark) is not { } now
                || ObjectFields.Of(now.Value)?.Uid != ObjectFields.Of(then.Value)?.Uid);
        return new RollbackPlan(plane, options, old, live, wasWiped);
    }

    /// <summary>Whether a key belongs to this plan. A plan writes no leases, so it leaves most such keys to others.
    /// </summary>
    public bool Covers(KeyValue stored) => _plane.Parse(stored.Key) is { Resource: var resource }
        && ObjectFields.IsObject(stored.Value)
        && (stored.Lease == 0 || (Resources.IsObserved(resource) && !_rules.IsAskedFor(resource)));

    public async Task AddAsync(KeyValue? then, KeyValue? now)
    {
        ObjectName name = _plane.Parse((then ?? now)!.Key)!.Value;
        if (now is null)
        {
            _earlier.Add(await _graph.DecideAsync(then!, name, now: null));
            return;
        }

        var fields = ObjectFields.Of((then ?? now).Value);
        bool hasStatus = await _rules.HasStatusAsync(name.Resource);
        var lost = new LostObject(then ?? now, name, fields)
        {
            HasStatus = hasStatus,
            Compared = (now.ModRevision, ObjectFields.IntentOf(now.Value, hasStatus)),
        };
        (UndoAction fate, string? note) =
            then is null ? await DecideNewAsync(lost, fields) : await DecideChangedAsync(lost, then, fields, now);
        lost.Decide(fate, note);
        (then is null ? _newer : _earlier).Add(lost);
        if (ObjectFields.Of(now.Value) is { } present && !Resources.IsObserved(name.Resource))
            _present.Add((lost, present.Uid, present.Owners));
    }

    public async Task<IReadOnlyList<LostObject>> CompleteAsync()
    {
        await _graph.LinkAsync(_earlier);
        ILookup<string, LostObject> byUid = _present.ToLookup(each => each.Uid, each => each.Lost);
        foreach ((LostObject lost, _, OwnerReference[] owners) in _present)
        {
            foreach (LostObject owner in owners.SelectMany(each => byUid[each.Uid]))
                owner.Dependents.Add(lost);
        }

        // An owner that stays cannot give way to its old self, whose objects then cannot come back.
        while (_present.Aggregate(false, (hasChanged, each) => WithholdIfNeeded(each.Lost) || hasChanged))
            ObjectGraph.WithholdOrphans(_earlier);
        HashSet<string?> volumes =
            [.. _earlier.Where(each => each is { Resource: Resources.Volumes, IsPut: true }).Select(each => each.Name)];
        foreach (LostObject claim in _earlier.Where(each => each.IsPut && volumes.Contains(each.MissingVolume)))
            claim.Decide(claim.Fate, note: null);
        foreach (LostObject lost in _earlier.Where(each => each is { Fate: UndoAction.Left, WillExist: false }))
        {
            if (lost.Resource == Resources.Nodes)
                lost.Decide(UndoAction.Withheld, "its machine may be gone; if not, undo with this key as the prefix");
            if (lost.Resource == Resources.Namespaces)
                lost.Decide(UndoAction.Withheld, "its deletion had begun at that moment; use --kubernetes-namespace");
        }

        return [.. _earlier, .. _newer];
    }

    /// <summary>Keeps a present object if the garbage collector would delete another after it that must stay.</summary>
    private static bool WithholdIfNeeded(LostObject lost)
    {
        bool isReplaced = lost is { Fate: UndoAction.Update, IsReplaced: true };
        if ((!isReplaced && lost.Fate != UndoAction.Delete) || lost.Dependents.Find(MustStay) is not { } kept)
            return false;
        lost.Decide(UndoAction.Withheld, $"the present object owns {kept.Kind}/{kept.Name}, which must stay");
        return true;

        // A deletion can wait until an object has its old owners again, but a replacement cannot.
        bool MustStay(LostObject dependent) => dependent switch
        {
            { Fate: UndoAction.Withheld or UndoAction.KeepNew or UndoAction.Present } => true,
            { Fate: UndoAction.Update, IsReplaced: false } => isReplaced,
            _ => false,
        };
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
        bool isUnchanged = ObjectFields.IntentOf(then.Value, lost.HasStatus) == lost.Compared.Intent;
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
        bool replaces = !isSame && lost.Uid is not null;
        return (UndoAction.Update, replaces ? "a new object has its name, and is deleted first" : back.Note);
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
        if (present is null && !Resources.IsPassive(lost.Resource))
            return "it is encrypted, and may have an owner or a finalizer";
        return present?.Metadata.Has(14, "finalizers") == true ? "it has a finalizer, which must run" : null;
    }
}
