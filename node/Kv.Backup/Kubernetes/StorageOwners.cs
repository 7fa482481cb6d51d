using Google.Protobuf;
using Mvccpb;

namespace Kv.Backup;

/// <summary>A claim, a volume or a snapshot in the running cluster.</summary>
/// <param name="IsNew">Whether the old state of its owners may have no place for it, because it is newer.</param>
internal sealed record Storage(string Title, bool IsNew);

/// <summary>Knows the objects of the running cluster whose change or deletion could delete a volume: the direct and
/// indirect owners of each claim, and the StatefulSets that delete their claims when they shrink.</summary>
internal sealed class StorageOwners(ControlPlane plane, KeyReader old, KeyReader live)
{
    private readonly Dictionary<ByteString, Storage> _byOwner = [];

    /// <summary>The storage whose owners are hidden by encryption, by its namespace.</summary>
    private readonly Dictionary<string, Storage> _hidden = [];

    private ILookup<string, ObjectName>? _names;

    /// <summary>Returns storage that depends on an object, and prefers new storage; null if there is none.</summary>
    public async Task<Storage?> FindAsync(LostObject lost)
    {
        if (_names is null)
            await ReadAsync();
        IEnumerable<Storage?> suspects = Resources.IsPassive(lost.Resource)
            ? []
            : lost.Namespace is null ? _hidden.Values : [_hidden.GetValueOrDefault(lost.Namespace)];
        return suspects.Prepend(_byOwner.GetValueOrDefault(lost.Key)).OfType<Storage>().MaxBy(each => each.IsNew);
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
            _ => then?.CreateRevision != now.CreateRevision,
        };

    private static bool DeletesWhenScaled(KeyValue? set) => set is not null
        && ObjectFields.Of(set.Value)?.Spec.Part(10, "persistentVolumeClaimRetentionPolicy").Text(2, "whenScaled")
            is null or "Delete";

    private async Task ReadAsync()
    {
        _names = await plane.NamesAsync(live).Where(each => each.Resource != "events").ToLookupAsync(each => each.Name);
        foreach (string resource in Resources.Storage)
        {
            await foreach (KeyValue now in live.ListAsync(plane.KeyOf(resource, "")))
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

    // A StatefulSet names a claim TEMPLATE-SET-NUMBER, and both names can contain hyphens.
    private async Task AddSetsAsync(ObjectName claim, Storage storage)
    {
        string[] words = claim.Name.Split('-');
        for (int first = 1; first < words.Length - 1; first++)
        {
            var set = new ObjectName(Resources.StatefulSets, claim.Namespace, string.Join('-', words[first..^1]));
            if (_names![set.Name].Contains(set) && await live.GetAsync(plane.KeyOf(set)) is { } now
                && (DeletesWhenScaled(now) || DeletesWhenScaled(await old.GetAsync(now.Key)))
                && TryAdd(_byOwner, now.Key, storage))
            {
                await AddOwnersAsync(set, now, storage);
            }
        }
    }

    private async Task AddOwnersAsync(ObjectName name, KeyValue stored, Storage storage)
    {
        if (ObjectFields.Of(stored.Value) is not { } fields)
        {
            TryAdd(_hidden, name.Namespace ?? "", storage);
            return;
        }

        foreach (OwnerReference reference in fields.Owners)
        {
            // The claim of an ephemeral volume is meant to end when its pod is replaced.
            Storage owned = reference.Kind == "Pod" ? storage with { IsNew = false } : storage;
            foreach (ObjectName owner in _names![reference.Name])
            {
                if ((owner.Namespace ?? name.Namespace) != name.Namespace
                    || await live.GetAsync(plane.KeyOf(owner)) is not { } now)
                {
                    continue;
                }

                bool isOwner = ObjectFields.Of(now.Value) is { } readable
                    ? readable.Uid == reference.Uid
                    : reference.MayBeIn(owner.Resource);
                if (isOwner && TryAdd(_byOwner, now.Key, owned))
                    await AddOwnersAsync(owner, now, owned);
            }
        }
    }
}
