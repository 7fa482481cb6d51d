using Mvccpb;

namespace Kv.Backup;

/// <summary>Links the objects of a plan to what they need: their namespace, their CRD and their owners. It withholds
/// each object that would lack one of those.</summary>
internal sealed class ObjectGraph(ControlPlane plane, ObjectRules rules, KeyReader old, KeyReader live)
{
    private readonly Dictionary<ObjectName, LostObject?> _known = [];

    /// <summary>Reads an object, and decides whether it can come back. Returns null if it did not exist.</summary>
    public async Task<LostObject?> ReadAsync(ObjectName name) => await old.GetAsync(plane.KeyOf(name)) is { } stored
        ? await DecideAsync(stored, name, await live.GetAsync(stored.Key))
        : null;

    public async Task<LostObject> DecideAsync(KeyValue stored, ObjectName name, KeyValue? now)
    {
        var fields = ObjectFields.Of(stored.Value);
        var lost = new LostObject(stored, name, fields);
        (UndoAction fate, string? note) = await rules.DecideAsync(lost, stored, fields, now);
        lost.Decide(fate, note);
        return lost;
    }

    /// <param name="objects">All objects of the plan that existed at the target moment.</param>
    public async Task LinkAsync(IReadOnlyList<LostObject> objects)
    {
        foreach (LostObject lost in objects)
            _known[new ObjectName(lost.Resource, lost.Namespace, lost.Name)] = lost;
        LostObject[] puts = [.. objects.Where(each => each.IsPut)];
        foreach (LostObject lost in puts)
        {
            if (lost.Namespace is { } space && await FindAsync(new(Resources.Namespaces, null, space)) is { } container)
                lost.Containers.Add(container);
            if (await FindAsync(Resources.DefinitionOf(lost.Resource)) is { } definition)
                lost.Containers.Add(definition);
            if (lost.Claim is { } claim)
                lost.Containers.Add((await FindAsync(claim))!);
        }

        await FindOwnersAsync(puts);
        WithholdOrphans(puts);
    }

    public static void WithholdOrphans(IEnumerable<LostObject> objects) =>
        WriteOrder.OwnersFirst([.. objects.Where(each => each.IsPut)]).ForEach(WithholdIfOrphaned);

    // The garbage collector would delete such an object at once, and with a claim perhaps its volume.
    private static void WithholdIfOrphaned(LostObject lost)
    {
        if (lost.Containers.Find(each => each.IsClaim ? !each.CanOwn : !each.WillExist) is { } container)
        {
            lost.Decide(UndoAction.Withheld, $"it needs {container.Kind}/{container.Name}");
            return;
        }

        if (lost.References is not [var first, ..] || lost.Owners.Exists(each => each.CanOwn))
            return;
        bool followsOwners = lost.Owners.Count > 0 && lost.Owners.TrueForAll(each => each.Fate == UndoAction.Left);
        if (followsOwners && !lost.IsClaim)
            lost.Decide(UndoAction.Left);
        else
            lost.Decide(UndoAction.Withheld, $"its owner, the {first.Kind} {first.Name}, does not come back");
    }

    /// <summary>Returns an object of the plan, or else one that the undo will not write.</summary>
    private async Task<LostObject?> FindAsync(ObjectName name)
    {
        if (_known.TryGetValue(name, out LostObject? found))
            return found;
        found = await ReadAsync(name);
        if (found is { IsPut: true })
            found.Decide(UndoAction.Withheld);
        return _known[name] = found;
    }

    // An owner is in the same namespace, or in none. An encrypted owner shows only its name.
    private async Task FindOwnersAsync(LostObject[] objects)
    {
        HashSet<string?> uids = [.. _known.Values.Select(each => each?.Uid)];
        ILookup<string, string?> sought = objects
            .SelectMany(each => each.References, (lost, owner) => (lost.Namespace, owner))
            .Where(each => !uids.Contains(each.owner.Uid)).ToLookup(each => each.owner.Name, each => each.Namespace);
        if (sought.Count > 0)
        {
            await foreach (ObjectName name in plane.NamesAsync(old))
            {
                if (sought[name.Name].Any(space => name.Namespace is null || name.Namespace == space))
                    await FindAsync(name);
            }
        }

        ILookup<string?, LostObject> byUid = _known.Values.OfType<LostObject>().ToLookup(each => each.Uid);
        ILookup<string, LostObject> encrypted = byUid[null].ToLookup(each => each.Name);
        foreach (LostObject lost in objects)
        {
            lost.Owners.AddRange(lost.References
                .SelectMany(each => byUid.Contains(each.Uid) ? byUid[each.Uid].Take(1) : MayBe(each)).Distinct());

            IEnumerable<LostObject> MayBe(OwnerReference owner) => encrypted[owner.Name]
                .Where(each => owner.MayBeIn(each.Resource) && (each.Namespace ?? lost.Namespace) == lost.Namespace);
        }
    }
}
