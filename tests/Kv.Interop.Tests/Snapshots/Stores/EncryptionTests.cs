using System.Security.Cryptography;
using Kv.Backup.Cli;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>Compares our files with those of the real age and zstd.</summary>
public sealed class EncryptionTests(VolumeServer server) : IClassFixture<VolumeServer>
{
    private const int Chunk = 64 << 10;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(Chunk)]
    [InlineData(Chunk + 1)]
    [InlineData(3 * Chunk)]
    public async Task Age_opens_our_files_and_we_open_its_files(int length)
    {
        using var folder = new TempDirectory();
        string[] recipients = [await CreateKeyAsync(folder["first"]), await CreateKeyAsync(folder["second"])];
        byte[] plain = StoreContent.Random(length);
        await File.WriteAllBytesAsync(folder["plain"], plain);
        await File.WriteAllBytesAsync(folder["ours"], await EncryptAsync(plain, recipients));

        await ShellAsync(folder, $"""
            age -d -i first ours | cmp - plain
            age -d -i second ours | cmp - plain
            age -r {recipients[0]} -r {recipients[1]} -o theirs plain
            """);

        byte[] theirs = await File.ReadAllBytesAsync(folder["theirs"]);
        Assert.Equal(plain, await DecryptAsync(theirs, await File.ReadAllTextAsync(folder["second"])));
    }

    [Fact]
    public async Task Every_flipped_byte_and_every_cut_is_detected()
    {
        using var folder = new TempDirectory();
        string[] recipients = [await CreateKeyAsync(folder["other"]), await CreateKeyAsync(folder["key"])];
        string identity = await File.ReadAllTextAsync(folder["key"]);
        byte[] file = await EncryptAsync(StoreContent.Random(2 * Chunk), recipients);
        int start = file.Length - (2 * (Chunk + 16));
        int[] places =
        [
            .. Enumerable.Range(0, start + 20), .. Enumerable.Range(start + Chunk, 40),
            .. Enumerable.Range(file.Length - 20, 20),
        ];

        foreach (int place in places)
        {
            byte[] flipped = [.. file];
            flipped[place] ^= 1;
            await Assert.ThrowsAnyAsync<IOException>(() => DecryptAsync(flipped, identity));
            await Assert.ThrowsAsync<IOException>(() => DecryptAsync(file[..place], identity));
        }

        await Assert.ThrowsAsync<IOException>(() => DecryptAsync([.. file, 0], identity));
    }

    [Fact]
    public async Task Public_tools_give_etcd_the_snapshot_and_their_files_restore()
    {
        await using BackupTool tool = await StartAsync(server);
        string second = await CreateKeyAsync(tool.Folder["second"]);
        ProgramRun taken = await tool.TakeAsync(
            $"file://{tool.Folder["ours"]}", "--compress", $"--recipient={second}", $"--recipient={tool.Recipient}");

        await ShellAsync(tool.Folder, $"""
            age -d -i second ours | zstd -d > plain.db
            ETCDCTL_API=3 etcdctl snapshot restore plain.db --data-dir by-etcd
            zstd -q -19 plain.db
            age -r {tool.Recipient} -o theirs plain.db.zst
            age -r {tool.Recipient} -o only-age plain.db
            age -a -r {tool.Recipient} -o armored plain.db
            """);

        Assert.Equal(
            Convert.ToHexStringLower(SHA256.HashData(await File.ReadAllBytesAsync(tool.Folder["ours"]))),
            Json(taken).GetProperty("sha256").GetString());
        tool.Variables["AGE_IDENTITY"] = await File.ReadAllTextAsync(tool.Identity);
        foreach (string name in new[] { "ours", "theirs", "only-age", "plain.db.zst" })
        {
            (await tool.RestoreAsync(tool.Folder[name])).MustSucceed();
            Assert.Equal(2, await tool.RestoredRevisionAsync());
        }

        MustFail(await tool.RestoreAsync(tool.Folder["armored"]), "--armor; decrypt it with age first");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_wrong_key_or_a_damaged_file_leaves_no_data_directory(bool isEncrypted)
    {
        await using BackupTool tool = await StartAsync(server);
        string path = tool.Folder["one.db"];
        (await tool.TakeAsync($"file://{path}", isEncrypted ? $"--recipient={tool.Recipient}" : "--compress"))
            .MustSucceed();
        byte[] good = await File.ReadAllBytesAsync(path);
        byte[] flipped = [.. good];
        flipped[good.Length / 2] ^= 1;

        async Task MustFailAsync(string error, params string[] flags)
        {
            MustFail(await tool.RestoreAsync([$"--from=file://{path}", .. flags]), error);
            Assert.False(Directory.Exists(tool.Restored));
        }

        if (isEncrypted)
        {
            string wrong = await CreateKeyAsync(tool.Folder["wrong"]);
            await MustFailAsync("one.db is encrypted; give the private key");
            await MustFailAsync($"one.db is not encrypted for {wrong}", $"--identity={tool.Folder["wrong"]}");
        }

        foreach (byte[] damaged in new[] { flipped, good[..^1], good[..(good.Length / 2)] })
        {
            await File.WriteAllBytesAsync(path, damaged);
            await MustFailAsync("one.db is damaged or truncated", $"--identity={tool.Identity}");
        }
    }

    [Fact]
    public async Task An_empty_mistyped_or_private_recipient_stores_nothing()
    {
        await using BackupTool tool = await StartAsync(server, mebibytes: 0);
        string url = $"file://{tool.Folder["kept/one.db"]}";
        string secret = (await File.ReadAllLinesAsync(tool.Identity))[^1];

        MustFail(await tool.TakeAsync(url, "--recipient="), "is mistyped");
        string mistyped = tool.Recipient[..^1] + (tool.Recipient[^1] == 'q' ? 'p' : 'q');
        MustFail(await tool.TakeAsync(url, $"--recipient={mistyped}"), "is mistyped");
        ProgramRun run = await tool.TakeAsync(url, $"--recipient={secret}");

        MustFail(run, "a recipient is a private key");
        Assert.DoesNotContain(secret, run.Errors, StringComparison.Ordinal);
        Assert.False(Directory.Exists(tool.Folder["kept"]));
    }

    private static async Task ShellAsync(TempDirectory folder, string script) =>
        (await ProgramRun.StartAsync("bash", ["-euo", "pipefail", "-c", $"cd {folder.Path}\n{script}"])).MustSucceed();

    private static async Task<byte[]> EncryptAsync(byte[] plain, string[] recipients)
    {
        using var file = new MemoryStream();
        await using (Stream writer = new BackupFormats().CreateEncoder(compresses: false, recipients)(file))
            await writer.WriteAsync(plain);
        return file.ToArray();
    }

    private static async Task<byte[]> DecryptAsync(byte[] file, string identity)
    {
        using var plain = new MemoryStream();
        await using Stream reader =
            await new BackupFormats().DecryptAsync(new MemoryStream(file), "file", identity, CancellationToken.None);
        await reader.CopyToAsync(plain);
        return plain.ToArray();
    }
}
