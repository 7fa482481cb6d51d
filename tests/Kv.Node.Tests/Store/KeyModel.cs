using Kv.Store;

namespace Kv.Node.Tests.Store;

/// <summary>A model of the key index with etcd's design: a list of generations per key, searched linearly. It
/// deliberately differs from the real index, so the two are unlikely to share a bug.</summary>
internal sealed class KeyModel
{
    private readonly SortedDictionary<byte[], List<Generation>> _keys = [with(new BytesOrder())];

    public IEnumerable<byte[]> Keys => _keys.Keys;

    /// <summary>Generates similar keys, which are often prefixes or neighbours of each other.</summary>
    public static byte[] RandomKey(Random random)
    {
        byte[] key = new byte[random.Next(12)];
        for (int index = 0; index < key.Length; index++)
            key[index] = (byte)(random.Next(6) == 0 ? random.Next(256) : 'a' + random.Next(2));
        return random.Next(3) == 0 ? [.. "/registry/pods/"u8, .. key] : key;
    }

    public void Put(byte[] key, Revision revision)
    {
        if (!_keys.TryGetValue(key, out List<Generation>? generations))
            _keys.Add(key, generations = [new Generation()]);
        if (generations[^1].IsClosed)
            generations.Add(new Generation());
        Generation last = generations[^1];
        if (last.Revisions.Count == 0)
            last.Created = revision.Main;
        last.Revisions.Add(revision);
        last.Version++;
    }

    public bool Delete(byte[] key, Revision revision)
    {
        if (!_keys.TryGetValue(key, out List<Generation>? generations) || generations[^1].IsClosed)
            return false;

        generations[^1].Revisions.Add(revision);
        generations[^1].Version++;
        generations[^1].IsClosed = true;
        return true;
    }

    public KeyState? Get(byte[] key, long at)
    {
        if (!_keys.TryGetValue(key, out List<Generation>? generations))
            return null;

        // Find the generation that started at or before the revision and was not deleted by then.
        Generation? life = generations.LastOrDefault(life => life.Revisions.Any(revision => revision.Main <= at));
        if (life is null || (life.IsClosed && life.Revisions[^1].Main <= at))
            return null;

        int index = life.Revisions.FindLastIndex(revision => revision.Main <= at);
        return new KeyState(life.Revisions[index], life.Created, life.Version - (life.Revisions.Count - index - 1));
    }

    public bool Contains(byte[] key, Revision revision) =>
        _keys.TryGetValue(key, out List<Generation>? generations) &&
        generations.Any(life => life.Revisions.Contains(revision));

    public void Compact(long at)
    {
        foreach ((byte[] key, List<Generation> generations) in _keys.ToArray())
        {
            int chosen = generations.FindIndex(life => !life.IsClosed || life.Revisions[^1].Main >= at);
            generations.RemoveRange(0, chosen < 0 ? generations.Count : chosen);
            if (generations.Count == 0)
            {
                _keys.Remove(key);
                continue;
            }

            List<Revision> revisions = generations[0].Revisions;
            int kept = revisions.FindLastIndex(revision => revision.Main <= at);
            if (kept > 0)
                revisions.RemoveRange(0, kept);
        }
    }

    private sealed class Generation
    {
        public List<Revision> Revisions { get; } = [];

        public long Created { get; set; }

        public long Version { get; set; }

        public bool IsClosed { get; set; }
    }
}
