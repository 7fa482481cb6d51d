using System.Text.Json;
using Kv.Backup;
using Kv.Interop.Tests.Processes;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>The behavior that every store must have.</summary>
public abstract class StoreTests<TServer>(TServer server) : IClassFixture<TServer>
    where TServer : StoreServer
{
    protected const int Large = (2 * StoreSettings.PartBytes) + 1000;

    protected TServer Server => server;

    protected string Folder { get; } = server.NewFolder();

    protected string Key => Folder + "one.db";

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    [InlineData(StoreSettings.PartBytes)]
    [InlineData(Large)]
    public async Task An_object_is_created_read_and_deleted(int length)
    {
        using IObjectStore store = server.Open();
        byte[] bytes = StoreContent.Random(length);
        Assert.Null(await store.ReadAsync(Key));

        Assert.True(await store.CreateAsync(Key, bytes));

        StoredObject stored = (await store.FindAsync(Key, CancellationToken.None))!;
        Assert.Equal(store.KeepsMetadata ? "me" : null, stored.Metadata.GetValueOrDefault("kv-owner"));
        Assert.InRange(stored.Time, DateTime.UtcNow.AddMinutes(-5), DateTime.UtcNow.AddMinutes(1));
        Assert.True((await store.ReadAsync(Key)).AsSpan().SequenceEqual(bytes));
        await store.DeleteAsync(stored, CancellationToken.None);
        Assert.Null(await store.ReadAsync(Key));
        Assert.Empty(await store.KeysAsync(Folder));
    }

    [Fact]
    public async Task Two_archivers_write_one_archive_that_restores()
    {
        await using BackupTool tool = await StartAsync(server);
        string[] flags = [$"--endpoints={tool.Endpoint}", $"--to={server.UrlOf(Folder)}", .. tool.Flags];
        await using var first = new ArchiverProcess(flags, tool.Variables);
        await first.UntilAsync(revision: 2);
        await using var second = new ArchiverProcess(flags, tool.Variables);
        long revision = 0;
        for (int round = 0; round < 3; round++)
        {
            revision = await tool.PutAsync("k", StoreContent.Random(1000, seed: round));
            await first.UntilAsync(revision);
            await second.UntilAsync(revision);
        }

        JsonElement verified = Json(await ProgramRun.StartAsync(
            NodeProgram.Ours.File,
            ["archive", "verify", $"--endpoints={tool.Endpoint}", $"--from={server.UrlOf(Folder)}", .. tool.Flags],
            environment: tool.Variables));

        Assert.Equal(revision, verified.GetProperty("revision").GetInt64());
        Assert.Equal(1, verified.GetProperty("timeline").GetInt32());
    }

    [Fact]
    public async Task A_listing_has_every_key_with_the_prefix()
    {
        using IObjectStore store = server.Open();
        string[] keys =
            [Folder + "a b+ü#%41?/x.db", Folder + "demo/1f/x.db", Folder + "demo/x.db", Folder + "demo2/x.db"];
        foreach (string key in keys)
            await store.CreateAsync(key, [1]);

        Assert.Equal(keys, await store.KeysAsync(Folder));
        Assert.Equal(keys[1..3], await store.KeysAsync(Folder + "demo/"));
        Assert.Equal([keys[2]], await store.KeysAsync(Folder + "demo/x."));
        Assert.Equal([1], await store.ReadAsync(keys[0]));
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(Large)]
    public async Task An_object_is_never_replaced(int length)
    {
        using IObjectStore store = server.Open();
        await store.CreateAsync(Key, [1]);

        Assert.False(await store.CreateAsync(Key, new byte[length]));

        Assert.Equal([1], await store.ReadAsync(Key));
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(StoreSettings.PartBytes)]
    [InlineData(Large)]
    public async Task Content_that_fails_at_its_end_leaves_nothing(int length)
    {
        using IObjectStore store = server.Open();
        var failure = new IOException("the verification failed");

        Task<bool> creation = store.CreateAsync(Key, new byte[length], async () =>
        {
            Assert.Empty(await store.KeysAsync(Folder));
            throw failure;
        });

        Assert.Same(failure, await Record.ExceptionAsync(() => creation));
        Assert.Null(await store.ReadAsync(Key));
        Assert.Empty(await store.KeysAsync(Folder));
    }

    [Fact]
    public async Task Encrypted_snapshots_are_taken_listed_restored_and_deleted()
    {
        await using BackupTool tool = await StartAsync(server, mebibytes: 9);
        string[] urls = [server.UrlOf($"{Folder}team/demo/b.db"), server.UrlOf($"{Folder}team/demo/a.db.zst.age")];
        Assert.Equal("{}", (await tool.RunAsync("check", $"--in={server.UrlOf(Folder)}")).MustSucceed().Output.Trim());
        (await tool.TakeAsync(urls[0])).MustSucceed();
        long revision = await tool.PutAsync("newest", [1]);
        JsonElement taken = Json(await tool.TakeAsync(urls[1], "--compress", $"--recipient={tool.Recipient}"));

        JsonElement list = Json(await tool.RunAsync("list", $"--in={server.UrlOf(Folder)}", "-w", "json"));
        (await tool.RestoreAsync($"--newest-in={server.UrlOf(Folder + "team/demo")}", $"--identity={tool.Identity}"))
            .MustSucceed();

        Assert.Equal(
            [$"team/demo {revision - 1} verified {urls[0]}", $"team/demo {revision} verified {urls[1]}"],
            list.EnumerateArray().Select(row => $"{row.GetProperty("cluster")} {row.GetProperty("revision")} "
                + $"{row.GetProperty("state")} {row.GetProperty("location")}"));
        Assert.Equal(taken.GetProperty("size").GetInt64(), list[1].GetProperty("size").GetInt64());
        Assert.Equal(revision, await tool.RestoredRevisionAsync());
        foreach (string url in urls)
            (await tool.DeleteAsync(url)).MustSucceed();
        using IObjectStore store = server.Open();
        Assert.Empty(await store.KeysAsync(Folder));
    }
}
