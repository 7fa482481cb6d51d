using System.Security.Cryptography;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Backup;
using Kv.Primitives;

namespace Kv.Node.Tests.Archives;

/// <summary>Tests which moment a restore reaches, and what it says when it cannot.</summary>
public sealed class ArchiveRestoreTests
{
    [Fact]
    public async Task A_restore_from_an_unconfirmed_base_warns()
    {
        await using var world = new ArchiveWorld(founders: 1);
        world.Cluster.ConfirmsSnapshots = false;
        await world.CatchUpAsync();

        RestorePoint point = await world.RestoreAsync(new RestoreTarget());

        Assert.Contains("No member has confirmed", point.Warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_time_has_every_write_before_it_and_none_after_it_even_if_the_archiver_was_down()
    {
        await using ArchiveWorld world = await StartAsync();
        await world.KillAsync();
        List<(DateTime Time, long Revision)> moments = [];
        for (int put = 0; put < 5; put++)
        {
            world.Cluster.Put("k");
            world.Cluster.Pass(40);
            moments.Add((world.Now, world.Cluster.Revision));
            world.Cluster.Pass(0.001);
        }

        await world.CatchUpAsync();
        world.Cluster.Pass(70);
        await world.CatchUpAsync();

        foreach ((DateTime time, long revision) in moments)
            Assert.Equal(revision, (await world.RestoreAsync(new RestoreTarget { Time = time })).Revision);
    }

    [Fact]
    public async Task A_time_that_no_member_remembers_is_refused()
    {
        await using ArchiveWorld world = await StartAsync();
        await world.KillAsync();
        world.Cluster.Put("k");
        world.Cluster.Pass(60);
        DateTime time = world.Now;
        world.Cluster.Put("k");
        world.Cluster.Stepped.Kill(1);
        world.Cluster.Stepped.Start(1);
        await world.CatchUpAsync();

        await MustRefuseAsync(world, new RestoreTarget { Time = time }, "does not know when revisions 2 to 3");
    }

    [Fact]
    public async Task The_moment_before_a_lease_took_a_key_has_that_lease_and_the_users_of_then()
    {
        await using ArchiveWorld world = await StartAsync(TimeSpan.FromSeconds(10));
        ArchivedCluster cluster = world.Cluster;
        cluster.Put("key");
        cluster.Propose(new() { DeleteRange = new() { Key = ByteString.CopyFromUtf8("key") } });
        cluster.Propose(new() { LeaseGrant = new() { ID = 7, TTL = 60 } });
        cluster.Put("key", lease: 7);
        cluster.Propose(new() { AuthUserAdd = new() { Name = "then", Options = new() { NoPassword = true } } });
        cluster.Propose(new() { LeaseRevoke = new() { ID = 7 } });
        cluster.Propose(new() { AuthUserDelete = new() { Name = "then" } });
        for (int round = 0; round < 6; round++)
        {
            cluster.Put("other");
            await world.CatchUpAsync();
        }

        RestorePoint point = await world.RestoreAsync(
            new RestoreTarget { DeletedKey = "key"u8.ToArray() },
            store => Assert.True(store.Parts.Auth.TryGetUser("then", out _)));

        Assert.Equal((4, 1, 1), (point.Revision, point.Keys, point.Leases));
        Assert.True((await world.OpenAsync()).Windows[0].Timeline.Bases.Count > 1);
        await MustRefuseAsync(world, new() { DeletedKey = "other"u8.ToArray() }, "no deletion of the key 'other'");
    }

    [Fact]
    public async Task The_row_that_raises_a_restored_revision_is_not_counted_as_a_key()
    {
        await using ArchiveWorld world = await StartAsync(TimeSpan.FromSeconds(10));
        world.Cluster.Put("before");
        await world.CatchUpAsync();
        long keys = (await world.RestoreAsync(new RestoreTarget())).Keys;

        await world.RestoreInPlaceAsync(new RestoreTarget());
        await world.CatchUpAsync();
        world.Cluster.Put("after");
        await world.CatchUpAsync();

        Assert.Equal(keys + 1, (await world.RestoreAsync(new RestoreTarget { Timeline = 2 })).Keys);
    }

    [Fact]
    public async Task The_operators_page_can_hide_the_key_in_a_refusal()
    {
        await using ArchiveWorld world = await StartAsync();

        var refusal = await Assert.ThrowsAsync<CommandFailedException>(
            () => world.RestoreAsync(new RestoreTarget { DeletedKey = "payroll"u8.ToArray() }));

        Assert.Contains("payroll", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_deletion_is_sought_only_in_an_archive_that_has_caught_up()
    {
        await using ArchiveWorld world = await StartAsync();
        for (int round = 0; round < 2; round++)
        {
            await world.CatchUpAsync();
            world.Cluster.Put("key");
            world.Cluster.Propose(new() { DeleteRange = new() { Key = ByteString.CopyFromUtf8("key") } });
        }

        var target = new RestoreTarget { DeletedKey = "key"u8.ToArray(), ClusterRevision = 5 };
        await MustRefuseAsync(world, target, "ends at revision 3", "the cluster has reached revision 5");
        Assert.EndsWith(
            "the cluster has reached revision 5.",
            (await world.RestoreAsync(target with { DeletedKey = null })).Warning,
            StringComparison.Ordinal);
        await world.CatchUpAsync();

        RestorePoint point = await world.RestoreAsync(target);
        Assert.Equal((4, null), (point.Revision, point.Warning));
        Assert.Equal(2, (await world.RestoreAsync(target with { DeletedBy = 4 })).Revision);
    }

    [Fact]
    public async Task A_target_outside_the_window_is_refused_with_the_window()
    {
        await using ArchiveWorld world = await FilledAsync();

        await MustRefuseAsync(world, new RestoreTarget { Revision = 6 }, "(revision 1) to ", "(revision 5)");
        await MustRefuseAsync(world, new RestoreTarget { Time = world.Now.AddSeconds(1) }, "(revision 5)");
        await MustRefuseAsync(world, new RestoreTarget { Time = world.Now.AddDays(-1) }, "before the archive begins");
    }

    [Fact]
    public async Task The_latest_of_unrelated_clusters_is_not_guessed()
    {
        await using ArchiveWorld world = await FilledAsync();
        await world.KillAsync();
        await world.RestoreInPlaceAsync(new RestoreTarget { Revision = 2 });
        world.Cluster.Origin = ""; // An earlier release has made the restore, so nothing links the two clusters.
        world.Options = world.Options with { Owner = "another" };
        await world.CatchUpAsync();

        await MustRefuseAsync(world, new RestoreTarget(), "several timelines could be meant");
        Assert.Equal(5, (await world.RestoreAsync(new RestoreTarget { ClusterId = "7" })).Revision);
        Assert.Equal(1005, (await world.RestoreAsync(new RestoreTarget { Timeline = 2 })).Revision);
    }

    [Theory]
    [InlineData("0000000000000003.log", "missing", "is missing; from this base, a restore can get to revision 3 at")]
    [InlineData("0000000000000003.log", "cut", "is cut or altered")]
    [InlineData("0000000000000003.log", "empty", "has 0 bytes")]
    [InlineData("0000000000000003.log", "altered", "is cut or altered")]
    [InlineData("0000000000000003.log", "foreign", "is foreign")]
    [InlineData("0000000000000003.log", "text", "is altered or foreign")]
    [InlineData("0000000000000003.log", "resealed", "so one of the two was replaced")]
    [InlineData("0000000000000003.log", "later", "has format 2")]
    [InlineData("0000000000000004.log", "cut", "is cut or altered")]
    [InlineData(".base", "missing", "is missing")]
    [InlineData(".base", "cut", "is cut, altered or foreign")]
    [InlineData(".base", "altered", "is cut, altered or foreign")]
    [InlineData(".base", "foreign", "is cut, altered or foreign")]
    [InlineData(".json", "altered", "is cut or altered")]
    [InlineData(".json", "foreign", "is foreign")]
    [InlineData(".json", "missing", "/bases/ has no record")]
    public async Task A_damaged_file_is_named(string ending, string damage, string finding)
    {
        await using ArchiveWorld world = await FilledAsync();
        await using ArchiveWorld other = await FilledAsync(seed: 2);
        static string Find(ArchiveWorld within, string ending) =>
            within.Store.Keys.First(key => key.EndsWith(ending, StringComparison.Ordinal));
        string key = Find(world, ending);
        byte[] file = world.Store[key];
        world.Store[key] = damage switch
        {
            "cut" => file[..(file.Length / 2)],
            "altered" => [.. file[..^70], (byte)(file[^70] ^ 1), .. file[^69..]],
            "foreign" => other.Store[Find(other, ending)],
            "text" => "Hello"u8.ToArray(),
            "resealed" => Seal([.. file[..^66], (byte)(file[^66] ^ 1)]),
            "later" => Seal([.. "{\"version\":2"u8, .. file[12..^65]]),
            _ => [],
        };
        if (damage == "missing")
            world.Store.Remove(key);

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => world.RestoreAsync(new RestoreTarget()));

        Assert.True(refusal is IOException or CommandFailedException, $"{refusal}");
        string named = finding.StartsWith('/') ? key[..key.LastIndexOf('/')] : key;
        Assert.Contains(named, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(finding, refusal.Message, StringComparison.Ordinal);
        if (ending.EndsWith(".log", StringComparison.Ordinal))
            Assert.Equal(3, (await world.RestoreAsync(new RestoreTarget { Revision = 3 })).Revision);
    }

    private static byte[] Seal(byte[] body) =>
        [.. body, .. Encoding.ASCII.GetBytes(Convert.ToHexStringLower(SHA256.HashData(body)) + "\n")];

    private static async Task MustRefuseAsync(ArchiveWorld world, RestoreTarget target, params string[] texts)
    {
        var refusal = await Assert.ThrowsAsync<CommandFailedException>(() => world.RestoreAsync(target));
        Assert.All(texts, text => Assert.Contains(text, refusal.Message, StringComparison.Ordinal));
    }

    private static async Task<ArchiveWorld> StartAsync(TimeSpan? baseInterval = null, int seed = 1)
    {
        var world = new ArchiveWorld(founders: 1, seed);
        world.Options = world.Options with { BaseInterval = baseInterval ?? TimeSpan.FromDays(1) };
        await world.CatchUpAsync();
        return world;
    }

    /// <summary>Revisions 2 to 5 are in the segments 1 to 4.</summary>
    private static async Task<ArchiveWorld> FilledAsync(int seed = 1)
    {
        var world = new ArchiveWorld(founders: 1, seed);
        world.Cluster.Propose(new InternalRaftRequest { LeaseGrant = new() { ID = seed, TTL = 60 } });
        await world.StepAsync(steps: 1);
        for (int put = 0; put < 4; put++)
        {
            world.Cluster.Put("k");
            await world.CatchUpAsync();
        }

        return world;
    }
}
