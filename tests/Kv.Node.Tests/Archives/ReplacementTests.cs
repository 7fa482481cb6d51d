using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>Marks in a plain archive. The tests of the commands cover signatures.</summary>
public sealed class ReplacementTests
{
    private const string Successor = "b0b";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_mark_is_seen_without_a_member_and_also_after_a_restore()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        string marked = IdOf(world);
        Assert.True(await MarkAsync(world, Successor));

        Assert.Equal((true, Successor), await LookAsync(world, marked, owner: null));
        Assert.Equal((true, Successor), await LookAsync(world, "1234", world.Options.Owner));
        Assert.Equal((false, null), await LookAsync(world, "1234", "another"));
        Assert.Equal((true, null), await LookAsync(world, Successor, world.Options.Owner));

        await world.RestoreInPlaceAsync(new RestoreTarget());
        await world.CatchUpAsync();
        Assert.Equal((true, Successor), await LookAsync(world, IdOf(world), owner: null));
    }

    [Fact]
    public async Task A_mark_that_is_old_damaged_or_foreign_only_warns_and_does_not_block_a_new_one()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        string key = world.Folder.ReplacedKey(IdOf(world));
        await MarkAsync(world, Successor);
        byte[] sound = world.Store[key];
        var mark = new ReplacementMark(SealedFile.Version, IdOf(world)) { ReplacedBy = Successor };
        List<byte[]> weak = ["kv"u8.ToArray(), [], sound[..^1]];
        foreach (ReplacementMark odd in new[]
        {
            mark with { ClusterId = "1234" }, mark with { ReplacedBy = "<b>" }, mark with { Version = 2 },
            mark with { Owner = new string('x', 100_000) },
        })
        {
            world.Store.Remove(key);
            await world.Folder.CreateAsync(key, odd, Token);
            weak.Add(world.Store[key]);
        }

        foreach (byte[] content in weak)
        {
            world.Store[key] = content;
            Assert.Equal((true, null), await LookAsync(world, IdOf(world), owner: null));
        }

        Assert.False(await MarkAsync(world, successor: null));
        Assert.True(await MarkAsync(world, Successor));
        Assert.True(await MarkAsync(world, Successor));
        Assert.Equal((true, Successor), await LookAsync(world, IdOf(world), owner: null));
        Assert.Null((await world.OpenAsync()).Contents.Stray);
    }

    [Fact]
    public async Task A_probe_needs_the_right_to_write_but_not_to_delete()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        SourceMarker marker = await SourceMarker.OpenAsync(world.Folder, formats: null, IdOf(world), Token);
        string[] before = [.. world.Store.Keys];
        await marker.ProbeAsync(Token);
        Assert.Equal(before, world.Store.Keys);

        Deny(world, "delete");
        await marker.ProbeAsync(Token);
        Assert.StartsWith("a/replaced/", Assert.Single(world.Store.Keys.Except(before)), StringComparison.Ordinal);
        Assert.Null((await world.OpenAsync()).Contents.Stray);
        Assert.Equal((false, null), await LookAsync(world, IdOf(world), owner: null));

        Deny(world, "create");
        Assert.Equal("create", (await Assert.ThrowsAsync<StoreDeniedException>(() => marker.ProbeAsync(Token))).Right);
    }

    [Fact]
    public async Task Nothing_is_deleted_while_the_mark_cannot_be_looked_up()
    {
        await using ArchiveWorld world = CreateWithBriefRetention();
        world.Store.Asked = (verb, key) =>
        {
            Assert.NotEqual("delete", verb);
            if (key.Contains("replaced/", StringComparison.Ordinal))
                throw new IOException("the bucket is down");
        };

        await WriteAsync(world, rounds: 15);

        Assert.Null(world.IsReplaced);
    }

    [Fact]
    public async Task After_round_trips_a_standby_and_a_restore_take_the_present_cluster()
    {
        await using var world = new ArchiveWorld(founders: 1);
        for (int life = 1; life <= 3; life++)
        {
            await WriteAsync(world, rounds: 1);
            await MarkAsync(world, Successor);

            // A restore gives the replaced cluster an ID that has no mark.
            if (life == 2)
            {
                await world.RestoreInPlaceAsync(new RestoreTarget());
                await world.CatchUpAsync();
            }

            await ReturnAsync(world, $"life-{life}");

            Assert.False(world.IsReplaced);
            Assert.Equal(IdOf(world), (await world.RestoreAsync(new RestoreTarget())).ClusterId);
            using var standby = new SteppedStandby(world);
            await standby.CatchUpAsync();
            Assert.Equal(IdOf(world), standby.Status.ClusterId);
        }

        Assert.Equal(1, (await world.RestoreAsync(new RestoreTarget { Revision = 2 })).Timeline);
    }

    [Fact]
    public async Task The_former_owner_neither_revives_the_former_mark_nor_deletes_the_former_timeline()
    {
        await using ArchiveWorld world = CreateWithBriefRetention();
        string? former = world.Options.Owner;
        await world.CatchUpAsync();
        await MarkAsync(world, Successor);
        await ReturnAsync(world, "second");

        await world.KillAsync();
        world.Options = world.Options with { Owner = former };
        await WriteAsync(world, rounds: 15);
        Assert.False(world.IsReplaced);
        await world.RestoreInPlaceAsync(new RestoreTarget());
        await WriteAsync(world, rounds: 15);

        Assert.False(world.IsReplaced);
        Assert.Equal([former, "second"], (await world.OpenAsync()).Windows.Select(each => each.Timeline.Record!.Owner));
    }

    private static string IdOf(ArchiveWorld world) => $"{world.Cluster.ClusterId:x}";

    private static ArchiveWorld CreateWithBriefRetention()
    {
        var world = new ArchiveWorld(founders: 1);
        var brief = TimeSpan.FromSeconds(20);
        world.Options = world.Options with { KeepFor = brief, BaseInterval = brief };
        return world;
    }

    private static void Deny(ArchiveWorld world, string denied) => world.Store.Asked = (verb, key) =>
    {
        if (verb == denied)
            throw new StoreDeniedException($"could not {verb} {key}", verb, cause: null);
    };

    private static async Task WriteAsync(ArchiveWorld world, int rounds)
    {
        for (int round = 0; round < rounds; round++)
        {
            world.Cluster.Put("key");
            await world.CatchUpAsync();
        }
    }

    // To the archive, a promotion in place by an earlier release looks like a restore with a new owner and no link.
    private static async Task ReturnAsync(ArchiveWorld world, string owner)
    {
        await world.KillAsync();
        await world.RestoreInPlaceAsync(new RestoreTarget());
        world.Cluster.Origin = "";
        world.Options = world.Options with { Owner = owner };
        await WriteAsync(world, rounds: 1);
    }

    private static async Task<bool> MarkAsync(ArchiveWorld world, string? successor)
    {
        SourceMarker marker = await SourceMarker.OpenAsync(world.Folder, formats: null, IdOf(world), Token);
        return await marker.WriteAsync(marker.Blank with { ReplacedBy = successor }, Token);
    }

    private static async Task<(bool?, string?)> LookAsync(ArchiveWorld world, string clusterId, string? owner)
    {
        var watcher = new MarkWatcher(world.Folder, world.Options with { ClusterId = clusterId, Owner = owner });
        await watcher.StepAsync(progress: null, Token);
        return (watcher.IsReplaced, watcher.ReplacedBy);
    }
}
