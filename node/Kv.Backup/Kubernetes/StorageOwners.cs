using Mvccpb;

namespace Kv.Backup;

/// <summary>A claim, a volume or a snapshot in the running cluster.</summary>
/// <param name="IsNew">Whether the old state of its owners may have no place for it, because it is newer.</param>
internal sealed record Storage(string Title, bool IsNew);

/// <summary>Knows the objects of the running cluster whose change or deletion could delete a volume: the direct and
/// indirect owners of each claim, and the StatefulSets that delete their claims when they shrink.</summary>
/// <param name="space">The only namespace whose claims matter; null for all storage.</param>
internal sealed class StorageOwners(ControlPlane plane, string? space, KeyReader old, KeyReader live)
{
    private readonly Dictionary<ObjectName, Storage> _byOwner = [];

    /// <summary>The storage whose owners are hidden by encryption, by its namespace.</summary>
    private readonly Dictionary<string, Storage> _hidden = [];

    private readonly HashSet<ObjectName> _containers = [];

    private ILookup<string, ObjectName>? _names;
    private Task? _reading;

    /// <summary>Returns storage that depends on an object, and prefers new storage; null if there is none.</summary>
    public async Task<Storage?> FindAsync(LostObject lost)
    {
        await (_reading ??= ReadAsync());
        IEnumerable<Storage?> suspects = Resources.IsPassive(lost.Resource) || lost.Compared == default
            ? []
            : lost.Namespace is null ? _hidden.Values : [_hidden.GetValueOrDefault(lost.Namespace)];
        return suspects.Prepend(_byOwner.GetValueOrDefault(new(lost.Resource, lost.Namespace, lost.Name)))
            .OfType<Storage>().MaxBy(each => each.IsNew);
    }

    /// <summary>Returns storage for which the old state of an object may have no place; null if there is none. An
    /// autoscaler counts as the object that it scales.</summary>
    public async Task<Storage?> FindEndangeredAsync(LostObject lost, ObjectFields? then)
    {
        if (await FindAsync(lost) is { IsNew: true } own)
            return own;
        bool mayScale = lost.Resource == "horizontalpodautoscalers" || then is { Protobuf.IsEmpty: true };
        return mayScale && then?.Spec.Part(1, "scaleTargetRef").Text(2, "name") is { Length: > 0 } target
            ? _byOwner.FirstOrDefault(each =>
                each.Value.IsNew && (each.Key.Namespace, each.Key.Name) == (lost.Namespace, target)).Value
            : null;
    }

    /// <returns>False if the key had such storage already.</returns>
    private static bool TryAdd<TKey>(Dictionary<TKey, Storage> known, TKey key, Storage storage)
        where TKey : notnull
    {
        if (known.TryGetValue(key, out Storage? other) && (other.IsNew || !storage.IsNew))
            return false;
        known[key] = storage;
        return true;
    }

    private static bool IsNew(KeyValue? then, KeyValue now) =>
        (then is null ? null : ObjectFields.Of(then.Value), ObjectFields.Of(now.Value)) switch
        {
            ({ } before, { } after) => before.Uid != after.Uid || !before.Owners.SequenceEqual(after.Owners),
            _ => then?.CreateRevision != now.CreateRevision && then?.Value != now.Value,
        };

    private static bool DeletesWhenScaled(KeyValue? set) => set is not null
        && ObjectFields.Of(set.Value)?.Spec.Part(10, "persistentVolumeClaimRetentionPolicy").Text(2, "whenScaled")
            is null or "Delete";

    private static bool HasPod(KeyValue? set, int ordinal) =>
        set is not null && ObjectFields.Of(set.Value)?.Spec is { } spec
        && ordinal - spec.Part(11, "ordinals").Number(1, "start") is >= 0 and var index
        && index < spec.Number(1, "replicas");

    private async Task ReadAsync()
    {
        foreach (string resource in Resources.Storage)
        {
            await foreach (KeyValue now in live.ListAsync(plane.KeyOf(resource, space is null ? "" : $"{space}/")))
            {
                if (plane.Parse(now.Key) is not { } name)
                    continue;
                string title = $"{Resources.TitleOf(resource)}/{name.Name}";
                var storage = new Storage(title, IsNew(await old.GetAsync(now.Key), now));
                await AddOwnersAsync(name, now, storage);
                if (resource == Resources.Claims)
                    await AddSetsAsync(name, storage);
            }
        }
    }

    // A StatefulSet names a claim TEMPLATE-SET-NUMBER, and both names can contain hyphens. It deletes the claim when it
    // deletes the pod SET-NUMBER, also a pod that it has adopted.
    private async Task AddSetsAsync(ObjectName claim, Storage storage)
    {
        string[] words = claim.Name.Split('-');
        if (!int.TryParse(words[^1], out int ordinal))
            return;
        for (int first = 1; first < words.Length - 1; first++)
        {
            var set = new ObjectName(Resources.StatefulSets, claim.Namespace, string.Join('-', words[first..^1]));
            ObjectName pod = set with { Resource = "pods", Name = $"{set.Name}-{ordinal}" };
            KeyValue? then = await old.GetAsync(plane.KeyOf(set));
            KeyValue? now = (await NamesAsync())[set.Name].Contains(set) ? await live.GetAsync(plane.KeyOf(set)) : null;
            bool isInUse = now is not null || (await NamesAsync())[pod.Name].Contains(pod);
            Storage scaled = storage with { IsNew = !HasPod(then, ordinal) };
            if (isInUse && (DeletesWhenScaled(now) || DeletesWhenScaled(then)) && TryAdd(_byOwner, set, scaled)
                && now is not null)
            {
                await AddOwnersAsync(set, now, scaled);
            }
        }
    }

    private async Task AddOwnersAsync(ObjectName name, KeyValue stored, Storage storage)
    {
        if (name.Namespace is not null)
            await AddContainerAsync(new ObjectName(Resources.Namespaces, Namespace: null, name.Namespace), storage);
        await AddContainerAsync(Resources.DefinitionOf(name.Resource), storage);
        if (ObjectFields.Of(stored.Value) is not { } fields)
        {
            TryAdd(_hidden, name.Namespace ?? "", storage);
            return;
        }

        foreach (OwnerReference reference in fields.Owners)
        {
            // The claim of an ephemeral volume is meant to end when its pod is replaced.
            Storage owned = reference.Kind == "Pod" ? storage with { IsNew = false } : storage;
            foreach (ObjectName owner in (await NamesAsync())[reference.Name])
            {
                if ((owner.Namespace ?? name.Namespace) != name.Namespace
                    || await live.GetAsync(plane.KeyOf(owner)) is not { } now)
                {
                    continue;
                }

                bool isOwner = ObjectFields.Of(now.Value) is { } readable
                    ? readable.Uid == reference.Uid
                    : reference.MayBeIn(owner.Resource);
                if (isOwner && TryAdd(_byOwner, owner, owned))
                    await AddOwnersAsync(owner, now, owned);
            }
        }
    }

    // The deletion of a namespace or a CRD deletes all its objects.
    private async Task AddContainerAsync(ObjectName container, Storage storage)
    {
        if (_containers.Add(container) && await live.GetAsync(plane.KeyOf(container)) is { } now)
            await AddOwnersAsync(container, now, storage with { IsNew = IsNew(await old.GetAsync(now.Key), now) });
    }

    private async Task<ILookup<string, ObjectName>> NamesAsync() => _names ??=
        await plane.NamesAsync(live).Where(each => each.Resource != "events").ToLookupAsync(each => each.Name);
}
