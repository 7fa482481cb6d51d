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

    [Theory]
    [Seeds(3)]
    public void A_repeated_check_visits_only_new_keys_and_misses_none(int seed)
    {
        var random = new Random(seed);
        object permissions = new();
        byte[] denied = "500x"u8.ToArray();
        bool isDeniedAttached = false;
        int visits = 0;
        KvError Check(ReadOnlySpan<byte> key, ReadOnlySpan<byte> end)
        {
            visits++;
            return end.IsEmpty && !key.SequenceEqual(denied) ? KvError.None : KvError.PermissionDenied;
        }

        for (int round = 0; round < 1000; round++)
        {
            for (int change = random.Next(6); change > 0; change--)
            {
                byte[] key = random.Next(10) == 0 ? denied : Encoding.ASCII.GetBytes($"{random.Next(2000)}");
                int lease = random.Next(1, 3);
                _leases.Attach(lease, key);
                isDeniedAttached = key == denied ? lease == 1 : isDeniedAttached;
            }

            KvError expected = isDeniedAttached ? KvError.PermissionDenied : KvError.None;
            Assert.Equal(expected, _leases.CheckKeys(1, Check, permissions));
        }

        Assert.InRange(visits, 1000, 30_000); // visiting all keys each time takes about ten times as many
        KvError DenyAll(ReadOnlySpan<byte> key, ReadOnlySpan<byte> end) => KvError.AuthOldRevision;
        Assert.Equal(KvError.AuthOldRevision, _leases.CheckKeys(1, DenyAll, permissions));
    }

    [Fact]
    public void Other_permissions_do_not_profit_from_an_earlier_check()
    {
        for (int number = 1000; number < 2000; number++)
            _leases.Attach(1, Encoding.ASCII.GetBytes($"{number}"));
        Assert.Equal(KvError.None, CheckSingleKeys(denied: "none"));
        Assert.Equal(KvError.PermissionDenied, CheckSingleKeys(denied: "1000"));
    }

    private KvError CheckSingleKeys(string denied) => _leases.CheckKeys(
        1,
        (key, end) => end.IsEmpty && Encoding.ASCII.GetString(key) != denied ? KvError.None : KvError.PermissionDenied,
        permissions: denied);
}
