namespace Kv.Sandbox.ApiServer.Types;

/// <summary>The currently served kinds. CRDs can change during a request, so readers see an immutable snapshot.
/// </summary>
internal sealed class TypeTable
{
    private volatile Snapshot _now = new(BuiltInTypes.All, BuiltInTypes.Reviews,
        new Dictionary<string, IReadOnlyList<ResourceType>>());
    private readonly Lock _lock = new();

    public IReadOnlyList<ResourceType> All => _now.All;

    /// <summary>All kinds, including the review kinds.</summary>
    public IEnumerable<ResourceType> Discovered => _now.All.Concat(BuiltInTypes.Reviews);

    public ResourceType? Find(string group, string version, string plural) =>
        _now.ByPath.GetValueOrDefault((group, version, plural));

    /// <summary>Finds a type by apiVersion and kind, as in owner references and manifests.</summary>
    public ResourceType? FindKind(string apiVersion, string kind) =>
        _now.All.FirstOrDefault(type => type.ApiVersion == apiVersion && type.Kind == kind);

    /// <summary>Replaces a CRD's served versions. An empty list removes the CRD.</summary>
    public void Replace(string definition, IReadOnlyList<ResourceType> types)
    {
        lock (_lock)
        {
            var custom = new Dictionary<string, IReadOnlyList<ResourceType>>(_now.Custom, StringComparer.Ordinal);
            if (types.Count == 0)
                custom.Remove(definition);
            else
                custom[definition] = types;
            _now = new Snapshot(BuiltInTypes.All, BuiltInTypes.Reviews, custom);
        }
    }

    private sealed class Snapshot
    {
        public Snapshot(
            IReadOnlyList<ResourceType> builtIn,
            IReadOnlyList<ResourceType> reviews,
            IReadOnlyDictionary<string, IReadOnlyList<ResourceType>> custom)
        {
            Custom = custom;
            All = [.. builtIn, .. custom.OrderBy(pair => pair.Key, StringComparer.Ordinal).SelectMany(p => p.Value)];
            ByPath = All.Concat(reviews).ToDictionary(type => (type.Group, type.Version, type.Plural));
        }

        public IReadOnlyDictionary<string, IReadOnlyList<ResourceType>> Custom { get; }

        public IReadOnlyList<ResourceType> All { get; }

        public Dictionary<(string Group, string Version, string Plural), ResourceType> ByPath { get; }
    }
}
