using System.Text;
using System.Text.Json;
using Kv.Files;
using Kv.Store;
using Kv.Store.Leases;
using Kv.Testing;

namespace Kv.Node.Tests.Leases;

public sealed class LeaseStoreTests : IDisposable
{
    private const long TtlMin = 2;

    private readonly BackendOnDisk _disk = new();
    private LeaseStore _leases;

    public LeaseStoreTests() => _leases = new LeaseStore(_disk.Backend, TtlMin);

    public void Dispose() => _disk.Dispose();

    [Fact]
    public void A_short_TTL_is_raised_to_the_minimum()
    {
        foreach (long ttl in (long[])[long.MinValue, -5, 0, 1, 2])
        {
            Assert.Equal(KvError.None, _leases.Grant(10 + (ttl % 10), ttl, out long granted));
            Assert.Equal(TtlMin, granted);
        }

        Assert.Equal(KvError.None, _leases.Grant(100, 3, out long own));
        Assert.Equal(3, own);
    }

    [Fact]
    public void Invalid_grants_are_rejected()
    {
        Assert.Equal(KvError.None, _leases.Grant(1, LeaseStore.TtlMax, out _));
        Assert.Equal(KvError.LeaseTtlTooLarge, _leases.Grant(2, LeaseStore.TtlMax + 1, out _));
        Assert.Equal(KvError.LeaseExists, _leases.Grant(1, 10, out _));
        Assert.Equal(KvError.LeaseNotFound, _leases.Grant(0, 10, out _));
        Assert.Equal(KvError.None, _leases.Grant(-3, 10, out _));
        Assert.Equal(KvError.LeaseNotFound, _leases.Remove(2));
        Assert.Equal(2, _leases.Count);
    }

    [Fact]
    public void A_key_is_attached_to_at_most_one_lease()
    {
        _leases.Grant(1, 10, out _);
        _leases.Grant(2, 10, out _);
        _leases.Attach(1, "b"u8);
        _leases.Attach(1, "a"u8);
        _leases.Attach(1, "c"u8);
        _leases.Attach(1, "a"u8);
        Assert.Equal("a b c", KeysOf(1));

        _leases.Attach(2, "b"u8);
        _leases.Detach("c"u8);
        _leases.Detach("unknown"u8);
        Assert.Equal("a", KeysOf(1));
        Assert.Equal("b", KeysOf(2));

        _leases.Detach("b"u8);
        Assert.Equal("", KeysOf(2));
        Assert.False(_leases.TryGetKeys(3, out _));
    }

    [Fact]
    public void A_lease_with_keys_is_not_removed()
    {
        _leases.Grant(1, 10, out _);
        _leases.Attach(1, "a"u8);
        Assert.ThrowsAny<Exception>(() => _leases.Remove(1));
    }

    [Fact]
    public void Leases_are_reloaded_after_a_restart_without_their_attached_keys()
    {
        _leases.Grant(1, 10, out _);
        _leases.Grant(-7, 20, out _);
        _leases.Grant(3, 30, out _);
        _leases.Grant(4, 40, out _);
        _leases.Attach(1, "a"u8);
        Assert.Equal(KvError.None, _leases.Remove(3));
        Assert.Equal(KvError.None, _leases.Checkpoint(4, 15));
        Assert.Equal(KvError.LeaseNotFound, _leases.Checkpoint(3, 15));

        _disk.Reopen();
        _leases = new LeaseStore(_disk.Backend, TtlMin);
        Assert.Equal(
            [(-7, 20, 0), (1, 10, 0), (4, 40, 15)],
            _leases.Leases.Select(lease => (lease.Id, lease.Ttl, lease.RemainingTtl)).Order());
        Assert.Equal("", KeysOf(1));
    }

    [Fact]
    public void A_lease_is_stored_as_etcd_stores_it()
    {
        _leases.Grant(0x1234, 100, out _);
        _leases.Checkpoint(0x1234, 40);
        Assert.True(_disk.Backend.TryGet(StoreBucket.Lease, [0, 0, 0, 0, 0, 0, 0x12, 0x34], out byte[] value));
        Assert.Equal([0x08, 0xb4, 0x24, 0x10, 100, 0x18, 40], value);
    }

    [Fact]
    public void An_invalid_lease_record_is_reported_as_corruption()
    {
        _disk.Backend.Put(StoreBucket.Lease, [0, 0, 0, 0, 0, 0, 0, 1], [0xff]);
        Assert.Throws<CorruptDataException>(() => new LeaseStore(_disk.Backend, TtlMin));
        _disk.Backend.Put(StoreBucket.Lease, [0, 0, 0, 0, 0, 0, 0, 1], [0x08, 2, 0x10, 100]);
        Assert.Throws<CorruptDataException>(() => new LeaseStore(_disk.Backend, TtlMin));
    }

    [Theory]
    [InlineData("3.4.23")]
    [InlineData("3.5.30")]
    [InlineData("3.6.13")]
    [InlineData("3.7.1")]
    public void Reads_the_leases_that_etcd_stored(string version)
    {
        using var disk = BackendOnDisk.OfFixture($"{version}-clean");
        using JsonDocument expected = Fixture.Json($"{version}-expected");
        IEnumerable<(long, long)> leases = expected.RootElement
            .GetProperty("variants").GetProperty("clean").GetProperty("after_restart").GetProperty("leases")
            .EnumerateArray()
            .Select(lease => (lease.GetProperty("id").GetInt64(), lease.GetProperty("granted_ttl").GetInt64()));

        var leaseStore = new LeaseStore(disk.Backend, TtlMin);
        Assert.Equal(leases.Order(), leaseStore.Leases.Select(lease => (lease.Id, lease.Ttl)).Order());
    }

    private string KeysOf(long id)
    {
        Assert.True(_leases.TryGetKeys(id, out byte[][]? keys));
        return string.Join(' ', keys.Select(Encoding.UTF8.GetString));
    }
}
