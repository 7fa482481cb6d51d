using Google.Protobuf;
using Kv.Primitives;
using Mvccpb;

namespace Kv.Backup;

/// <summary>Decides what an undo does with each object that a namespace had in a replayed store. That undo only creates
/// objects. It changes and deletes none, so it can harm neither a volume nor anything newer.</summary>
public static class NamespacePlan
{
    /// <param name="isMomentNamed">Whether the user has chosen the moment of the replayed store.</param>
    /// <returns>The namespace comes first. A CRD is listed only if it is missing.</returns>
    public static async Task<IReadOnlyList<LostObject>> ReadAsync(
        ControlPlane plane, string space, KeyReader old, KeyReader live, bool isMomentNamed)
    {
        var rules = new ObjectRules(plane, new StorageOwners(plane, space, old, live), old, live);
        var graph = new ObjectGraph(plane, rules, old, live);
        LostObject container = (await graph.ReadAsync(new ObjectName(Resources.Namespaces, Namespace: null, space)))!;
        if (FindObstacle(container, isMomentNamed) is { } obstacle)
            throw new CommandFailedException($"the namespace {space} {obstacle}");
        List<LostObject> objects = [container];
        await foreach (string resource in plane.NamesAsync(old)
            .Where(each => each.Namespace == space).Select(each => each.Resource).Distinct())
        {
            if (await graph.ReadAsync(Resources.DefinitionOf(resource)) is { Fate: not UndoAction.Present } definition)
                objects.Add(definition);
            ByteString prefix = plane.KeyOf(resource, $"{space}/");
            HashSet<ByteString> present =
                await live.ListAsync(prefix, keysOnly: true).Select(each => each.Key).ToHashSetAsync();
            await foreach (KeyValue stored in old.ListAsync(prefix))
            {
                KeyValue? now = present.Contains(stored.Key) ? await live.GetAsync(stored.Key) : null;
                if (plane.Parse(stored.Key) is { } name)
                    objects.Add(await graph.DecideAsync(stored, name, now));
            }
        }

        await graph.LinkAsync(objects);
        if (container is { IsPut: false, Owners: [var owner, ..] })
        {
            throw new CommandFailedException(
                $"the namespace {space} would be deleted again, because its owner is gone; first bring that owner back "
                + $"with an undo for --prefix {owner.Key.ToStringUtf8()}, to a moment before its deletion");
        }

        return objects;
    }

    private static string? FindObstacle(LostObject space, bool isMomentNamed) => space switch
    {
        { Fate: UndoAction.Left } => "was already being deleted at that moment; name an earlier one, or none",
        { Fate: UndoAction.Withheld } => "is still being deleted, and Kubernetes would delete whatever comes back. "
            + $"Run the undo again when it is gone; 'kubectl describe namespace {space.Name}' shows what it waits for",
        { Uid: null } when !isMomentNamed =>
            "is encrypted, so the start of its deletion cannot be seen; name a moment before the deletion",
        _ => null,
    };
}
