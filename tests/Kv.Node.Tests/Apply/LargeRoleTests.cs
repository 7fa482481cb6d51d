using System.Runtime.InteropServices;
using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Apply;

/// <summary>A role's keys are not copied for its hash, or for each of its users.</summary>
public sealed class LargeRoleTests : IDisposable
{
    private const int KeyBytes = 1_000_000;

    private readonly ApplyHarness _world = new();

    public LargeRoleTests() => Must(new() { AuthRoleAdd = new() { Name = "role" } });

    public void Dispose() => _world.Dispose();

    [Fact]
    public void The_hash_of_the_state_copies_no_key()
    {
        var states = new AppliedStates(_world.Store);
        Grant(new byte[KeyBytes], []);

        Assert.InRange(AllocatedBy(states.Record), 0, KeyBytes / 10);
    }

    [Fact]
    public void The_users_of_a_role_share_its_keys()
    {
        Grant(new byte[KeyBytes], []);
        string[] users = [.. Enumerable.Range(0, 20).Select(number => $"user{number}")];
        foreach (string user in users)
        {
            Must(new() { AuthUserAdd = new() { Name = user } });
            Must(new() { AuthUserGrantRole = new() { User = user, Role = "role" } });
        }

        long bytes = AllocatedBy(() => Array.ForEach(users, user => _world.Store.Auth.PermissionsOf(new(user, 1))));

        Assert.InRange(bytes, 0, 2 * KeyBytes);
        Assert.Single(users.Select(user => _world.Store.Auth.PermissionsOf(new(user, 1))).Distinct());
    }

    /// <summary>Members of earlier releases compare their own hash with this one.</summary>
    [Theory]
    [Seeds(10)]
    public void The_hash_of_the_names_is_that_of_release_10(int seed)
    {
        var random = new Random(seed);
        byte[] alphabet = [0, 1, 0x68, 0xd0, 0xf8, 0xff];
        for (int count = 0; count < 60; count++)
        {
            byte[] key = random.GetItems(alphabet, count % 20 == 0 ? 2000 : random.Next(1, 5));
            Grant(key, random.Next(3) == 0 ? [] : [.. key, .. random.GetItems(alphabet, random.Next(1, 4))]);
        }

        Assert.True(_world.Store.Auth.TryGetRole("role", out Role? role));
        uint expected = AuthHashes.Append(0, (long)_world.Store.Auth.Revision);
        IEnumerable<string> texts =
            role.KeyPermission.Select(held => $"{held.Key.ToBase64()} {held.RangeEnd.ToBase64()}");
        foreach (string text in texts.Distinct().Order(StringComparer.Ordinal).Prepend("role"))
            expected = Crc32C.Append(AuthHashes.Append(expected, text.Length), MemoryMarshal.AsBytes(text.AsSpan()));
        Assert.Equal(AuthHashes.Append(expected, -1), AuthHashes.Of(_world.Store.Auth).Names);
    }

    private static long AllocatedBy(Action work)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        work();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private void Grant(byte[] key, byte[] end)
    {
        var permission = new Permission { Key = ByteString.CopyFrom(key), RangeEnd = ByteString.CopyFrom(end) };
        Must(new() { AuthRoleGrantPermission = new() { Name = "role", Perm = permission } });
    }

    private void Must(InternalRaftRequest request) => Assert.Equal(KvError.None, _world.Apply(request));
}
