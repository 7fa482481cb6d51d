using System.Text;
using Kv.Store;
using Kv.Store.Leases;
using Kv.Testing;

namespace Kv.Node.Tests.Leases;

public sealed class AttachedKeysTests : IDisposable
{
    private readonly BackendOnDisk _disk = new();
    private readonly LeaseStore _leases;

    public AttachedKeysTests()
    {
        _leases = new LeaseStore(_disk.Backend, ttlMin: 1);
        for (int lease = 1; lease <= 3; lease++)
            _leases.Grant(lease, ttl: 60, out _);
    }

    public void Dispose() => _disk.Dispose();

    [Theory]
    [Seeds(3)]
    public void Attachments_match_a_dictionary_while_the_table_grows_and_shrinks(int seed)
    {
        var random = new Random(seed);
        var model = new SortedDictionary<string, int>(StringComparer.Ordinal);
        foreach (int attachedShare in (int[])[95, 0, 60, 5, 100])
        {
            for (int step = 0; step < 12_000; step++)
            {
                string key = $"{random.Next(2000)}";
                model.Remove(key);
                if (random.Next(100) < attachedShare)
                    _leases.Attach(model[key] = random.Next(1, 4), Encoding.ASCII.GetBytes(key));
                else
                    _leases.Detach(Encoding.ASCII.GetBytes(key));
            }

            for (int lease = 1; lease <= 3; lease++)
            {
                Assert.True(_leases.TryGetKeys(lease, out byte[][]? keys));
                IEnumerable<string> expected = model.Where(pair => pair.Value == lease).Select(pair => pair.Key);
                Assert.Equal(expected, keys.Select(key => Encoding.ASCII.GetString(key)));
            }
        }
    }

    [Fact]
    public void A_permission_for_the_range_around_all_keys_spares_checking_each()
    {
        for (int number = 1000; number < 2000; number++)
            _leases.Attach(1, Encoding.ASCII.GetBytes($"{number}"));
        var asked = new List<string>();
        _leases.CheckKeys(1, (key, end) =>
        {
            asked.Add($"{Encoding.ASCII.GetString(key)}-{Encoding.ASCII.GetString(end)}");
            return KvError.None;
        });
        Assert.Equal(["1000-1999", "1999-"], asked);

        Assert.Equal(KvError.None, CheckSingleKeys(denied: "1500x"));
        Assert.Equal(KvError.PermissionDenied, CheckSingleKeys(denied: "1500"));
    }

    private KvError CheckSingleKeys(string denied) => _leases.CheckKeys(1, (key, end) =>
        end.IsEmpty && Encoding.ASCII.GetString(key) != denied ? KvError.None : KvError.PermissionDenied);
}
