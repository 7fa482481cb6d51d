using Google.Protobuf;
using Kv.Primitives;
using Mvccpb;

namespace Kv.Backup;

/// <summary>The objects that a namespace had in a replayed store, each with what an undo does with it. The undo only
/// creates objects. It changes and deletes none, so it can harm neither a volume nor anything newer.</summary>
public sealed class NamespacePlan
{
    private readonly ControlPlane _plane;
    private readonly KeyReader _old;
    private readonly KeyReader _live;
    private readonly ObjectRules _rules;
    private readonly List<LostObject> _objects = [];

    private NamespacePlan(ControlPlane plane, string space, KeyReader old, KeyReader live) =>
        (_plane, _old, _live, _rules) = (plane, old, live, new ObjectRules(plane, space, old, live));

    /// <summary>The namespace comes first. A CRD is listed only if it is missing.</summary>
    public IReadOnlyList<LostObject> Objects => _objects;

    /// <param name="isMomentNamed">Whether the user has chosen the moment of the replayed store.</param>
    public static async Task<NamespacePlan> ReadAsync(
        ControlPlane plane, string space, KeyReader old, KeyReader live, bool isMomentNamed)
    {
        var plan = new NamespacePlan(plane, space, old, live);
        LostObject container = await plan.AddNamespaceAsync(space, isMomentNamed);
        SortedSet<string> resources = [with(StringComparer.Ordinal)];
        await foreach (KeyValue stored in old.ListAsync(ByteString.CopyFromUtf8(plane.Prefix), keysOnly: true))
        {
            if (plane.Parse(stored) is { } name && name.Namespace == space)
                resources.Add(name.Resource);
        }

        foreach (string resource in resources)
            await plan.AddResourceAsync(resource, container);
        await plan.FindOwnersAsync();
        foreach (LostObject lost in WriteOrder.OwnersFirst(plan._objects).Where(each => each.Fate == ObjectFate.Create))
            WithholdIfOrphaned(lost);
        if (container is { Fate: ObjectFate.Withheld, Owners: [var owner, ..] })
        {
            throw new CommandFailedException(
                $"the namespace {space} would be deleted again, because its owner is gone; first bring that owner back "
                + $"with an undo for --prefix {owner.Key.ToStringUtf8()}, to a moment before its deletion");
        }

        return plan;
    }

    // The garbage collector would delete such an object at once, and with a claim perhaps its volume.
    private static void WithholdIfOrphaned(LostObject lost)
    {
        if (lost.Containers.Find(each => !each.WillExist) is { } container)
        {
            lost.Decide(ObjectFate.Withheld, $"it needs {container.Kind}/{container.Name}");
            return;
        }

        if (lost.References is not [var first, ..] || lost.Owners.Exists(each => each.WillExist && !each.IsReplaced))
            return;
        bool followsOwners = lost.Owners.Count > 0 && lost.Owners.TrueForAll(each => each.Fate == ObjectFate.Left);
        if (followsOwners && !lost.IsClaim)
            lost.Decide(ObjectFate.Left);
        else
            lost.Decide(ObjectFate.Withheld, $"its owner, the {first.Kind} {first.Name}, does not come back");
    }

    private async Task<LostObject> AddNamespaceAsync(string space, bool isMomentNamed)
    {
        LostObject lost = (await ReadSingleAsync(Resources.Namespaces, space))!;
        string? obstacle = lost switch
        {
            { Fate: ObjectFate.Left } => "was already being deleted at that moment; name an earlier one, or none",
            { Fate: ObjectFate.Withheld } => "is still being deleted, and Kubernetes would delete whatever comes back. "
                + $"Run the undo again when it is gone; 'kubectl describe namespace {space}' shows what it waits for",
            { Uid: null } when !isMomentNamed =>
                "is encrypted, so the start of its deletion cannot be seen; name a moment before the deletion",
            _ => null,
        };
        if (obstacle is not null)
            throw new CommandFailedException($"the namespace {space} {obstacle}");
        _objects.Add(lost);
        return lost;
    }

    private async Task AddResourceAsync(string resource, LostObject space)
    {
        LostObject? definition = await ReadSingleAsync(Resources.Definitions, Resources.TitleOf(resource));
        if (definition is { Fate: not ObjectFate.Present })
            _objects.Add(definition);
        ByteString prefix = _plane.KeyOf(resource, $"{space.Name}/");
        HashSet<ByteString> present =
            await _live.ListAsync(prefix, keysOnly: true).Select(each => each.Key).ToHashSetAsync();
        await foreach (KeyValue stored in _old.ListAsync(prefix))
        {
            if (_plane.Parse(stored) is not { } name)
                continue;
            KeyValue? now = present.Contains(stored.Key) ? await _live.GetAsync(stored.Key) : null;
            LostObject lost = await DecideAsync(stored, resource, name.Name, now);
            lost.Containers.AddRange(definition is null ? [space] : [space, definition]);
            _objects.Add(lost);
        }
    }

    /// <summary>Reads an object that belongs to no namespace. Returns null if it did not exist.</summary>
    private async Task<LostObject?> ReadSingleAsync(string resource, string name) =>
        await _old.GetAsync(_plane.KeyOf(resource, name)) is { } stored
            ? await DecideAsync(stored, resource, name, await _live.GetAsync(stored.Key))
            : null;

    private async Task<LostObject> DecideAsync(KeyValue stored, string resource, string name, KeyValue? now)
    {
        var fields = ObjectFields.Of(stored.Value);
        var lost = new LostObject(stored, resource, name, fields);
        (ObjectFate fate, string? note) = await _rules.DecideAsync(lost, stored, fields, now);
        lost.Decide(fate, note);
        return lost;
    }

    // An owner is in the same namespace, or in none. An encrypted owner shows only its name.
    private async Task FindOwnersAsync()
    {
        HashSet<string?> known = [.. _objects.Select(each => each.Uid)];
        HashSet<string> sought =
        [
            .. _objects.SelectMany(each => each.References).Where(each => !known.Contains(each.Uid))
                .Select(each => each.Name),
        ];
        LostObject[] candidates = [.. _objects, .. sought.Count > 0 ? await ReadOutsideAsync(sought) : []];
        ILookup<string?, LostObject> byUid = candidates.ToLookup(each => each.Uid);
        ILookup<string, LostObject> encrypted = byUid[null].ToLookup(each => each.Name);
        foreach (LostObject lost in _objects)
        {
            lost.Owners.AddRange(lost.References
                .SelectMany(each => byUid.Contains(each.Uid) ? byUid[each.Uid].Take(1) : MayBe(each)).Distinct());
        }

        // A resource's name is the plural of its kind, and a plural changes at most the last letter.
        IEnumerable<LostObject> MayBe(OwnerReference owner) => encrypted[owner.Name].Where(each =>
            each.Kind.StartsWith(owner.Kind[..Math.Max(0, owner.Kind.Length - 1)], StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Reads the objects with these names that belong to no namespace. The undo does not bring them back.
    /// </summary>
    private async Task<List<LostObject>> ReadOutsideAsync(HashSet<string> names)
    {
        List<LostObject> found = [];
        await foreach (KeyValue key in _old.ListAsync(ByteString.CopyFromUtf8(_plane.Prefix), keysOnly: true))
        {
            if (_plane.Parse(key) is not (var resource, null, var name) || !names.Contains(name))
                continue;
            LostObject owner = (await ReadSingleAsync(resource, name))!;
            if (owner.Fate != ObjectFate.Present)
                owner.Decide(ObjectFate.Withheld);
            found.Add(owner);
        }

        return found;
    }
}
