using Kv.Store;

namespace Kv.Node.Tests.Store;

/// <summary>A fake set of leases that records the attached keys.</summary>
internal sealed class FakeLeases : ILeaseAttachments
{
    private readonly SortedDictionary<byte[], long> _attached = [with(new BytesOrder())];

    public HashSet<long> Known { get; } = [];

    public IEnumerable<(long Lease, string Key)> Attached =>
        _attached.Select(pair => (pair.Value, System.Text.Encoding.Latin1.GetString(pair.Key)));

    public bool Exists(long lease) => Known.Contains(lease);

    public void Attach(long lease, ReadOnlySpan<byte> key) => _attached[key.ToArray()] = lease;

    public void Detach(ReadOnlySpan<byte> key)
    {
        if (_attached.Count > 0)
            _attached.Remove(key.ToArray());
    }
}
