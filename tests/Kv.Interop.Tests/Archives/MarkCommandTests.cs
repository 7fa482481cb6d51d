using System.Security.Cryptography;
using System.Text.Json;
using Kv.Backup;
using Kv.Backup.Cli;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static System.StringComparison;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Archives;

/// <summary>Tests what follows a forced promotion: the mark in an encrypted archive, and the list of lost writes.
/// </summary>
public sealed class MarkCommandTests : IDisposable
{
    private const string Successor = "b0b";
    private const string Owner = "east";

    private static readonly BackupFormats Formats = new();

    private readonly TempDirectory _folder = new();

    private string Url => $"file://{_folder["archive"]}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_signed_mark_stops_a_source_without_members_and_tells_its_lost_writes()
    {
        string recipient = await CreateKeyAsync(_folder["key"]);
        await CreateKeyAsync(_folder["other"]);
        await using NodeProcess source = await NodeProcess.StartAsync(NodeProgram.Ours, new(_folder["source"]));
        string[] run = [$"--endpoints={source.Url}", $"--to={Url}", $"--recipient={recipient}"];
        string id = await ArchiveUntilSealAsync(run);
        await source.KillAsync();
        string[] mark = ["mark-replaced", $"--cluster-id={id}"];
        (string key, string other) = ($"--identity={_folder["key"]}", $"--identity={_folder["other"]}");
        await using var archiver = new ArchiverProcess([.. run, mark[1]]);

        Assert.True(Stops(await ArchiveAsync([.. mark, key, "--dry-run"])));
        Assert.Empty(Directory.GetFiles(_folder["archive/replaced"]));
        await archiver.UntilAsync(status => (bool?)status["replaced"] == false);
        Assert.False(Stops(await ArchiveAsync([.. mark, other, "--replaced-by=bad"])));
        Assert.Null((await archiver.UntilAsync(status => (bool?)status["replaced"] == true))["replacedBy"]);
        MustFail(await ArchiveAsync(["lost-writes", key]), "no mark with a revision");

        Dictionary<string, string> variables = new()
        {
            ["KV_REPLACED_BY"] = Successor,
            ["KV_REPLACED_AT_REVISION"] = "2",
            ["AGE_IDENTITY"] = await File.ReadAllTextAsync(_folder["key"], Token),
        };
        Assert.True(Stops(await ArchiveAsync(mark, variables)));
        await archiver.UntilAsync(status => (string?)status["replacedBy"] == Successor);

        ProgramRun lost = await ArchiveAsync(["lost-writes", key, "--write-out=json"]);
        Assert.Equal(
            ["3 create b bG9zdA==", "4 delete a "],
            Json(lost).EnumerateArray().Select(row => Describe(row, "revision", "operation", "key", "valueBase64")));
        Assert.Contains("reaches the source's seal 0123abcd", lost.Errors, Ordinal);
        ProgramRun none = (await ArchiveAsync(["lost-writes", key, "--after-revision=4"])).MustSucceed();
        Assert.Contains("No writes are missing.", none.Errors, Ordinal);
        await MustEncryptOutputAsync(key, lost);
    }

    [Fact]
    public async Task A_signature_proves_only_its_own_facts_for_its_own_key()
    {
        string[] recipients = new string[6];
        string identities = "";
        for (int index = 0; index < recipients.Length; index++)
        {
            recipients[index] = await CreateKeyAsync(_folder[$"key{index}"]);
            identities += index > 0 ? await File.ReadAllTextAsync(_folder[$"key{index}"], Token) : "";
        }

        (string stranger, string own) = (recipients[0], recipients[1]);
        var blank = new ReplacementMark(SealedFile.Version, "a") { ReplacedBy = Successor, Revision = 7 };
        ReplacementMark signed = blank.Sign(Formats, identities, Url);

        Assert.All(recipients[1..], each => Assert.True(signed.Stops($"{stranger},{each}", Formats)));
        Assert.True(signed.Stops(own.ToUpperInvariant(), Formats));
        Assert.False(signed.Stops(stranger, Formats));
        ReplacementMark[] forged =
        [
            blank, signed with { ClusterId = "c" }, signed with { ReplacedBy = "c" }, signed with { Revision = 8 },
            signed with { Owner = "west" }, SignedWith(signed.Signatures![recipients[2]]), SignedWith(""),
            SignedWith("?"), SignedWith(null!), SignedWith(Convert.ToBase64String(new byte[64])),
            SignedWith(Convert.ToBase64String([.. Enumerable.Repeat(byte.MaxValue, 64)])),
        ];
        Assert.All(forged, each => Assert.False(each.Stops(own, Formats)));

        ReplacementMark SignedWith(string signature) =>
            blank with { Signatures = new Dictionary<string, string> { [own] = signature } };
    }

    /// <summary>Write access to the bucket is enough to copy another cluster's mark, and to forge a link to it.
    /// </summary>
    [Theory]
    [InlineData(Owner, Successor)]
    [InlineData("former", null)]
    public async Task A_signed_mark_for_an_earlier_ID_stops_only_its_owner(string signedOwner, string? replacedBy)
    {
        string recipient = await CreateKeyAsync(_folder["key"]);
        using var store = new VolumeStore();
        ArchiveFolder folder = FolderIn(store);
        var link = new TimelineRecord(SealedFile.Version, 1, "00000001-0123abcd", "a", Owner, null, default, default);
        var mark = new ReplacementMark(SealedFile.Version, "a") { ReplacedBy = Successor, Owner = signedOwner };
        await folder.CreateAsync(folder.TimelineKey(1), link, Token);
        string identity = await File.ReadAllTextAsync(_folder["key"], Token);
        await folder.CreateAsync(folder.ReplacedKey("a"), mark.Sign(Formats, identity, folder.Url), Token);
        var options = new ArchiverOptions { ClusterId = "c", Owner = Owner, Recipients = recipient, Formats = Formats };
        var watcher = new MarkWatcher(folder, options);

        await watcher.StepAsync(progress: null, Token);

        Assert.Equal((true, replacedBy), (watcher.IsReplaced, watcher.ReplacedBy));
    }

    public void Dispose() => _folder.Dispose();

    private static bool Stops(ProgramRun run) => Json(run).GetProperty("stops").GetBoolean();

    private static string Describe(JsonElement row, params string[] names) =>
        string.Join(' ', names.Select(name => row.GetProperty(name)));

    /// <returns>The cluster's ID.</returns>
    private async Task<string> ArchiveUntilSealAsync(string[] run)
    {
        await using var archiver = new ArchiverProcess(run);
        string id = (string)(await archiver.UntilAsync(revision: 1))["clusterId"]!;
        string[] etcdctl = ["etcdctl", run[0], "--command-timeout=30s", "--dial-timeout=30s"];
        foreach (string line in new[] { "put a kept", "put b lost", "del a" })
            (await NodeProgram.Ours.RunAsync([.. etcdctl, .. line.Split(' ')])).MustSucceed();
        (await NodeProgram.Ours.RunAsync("archive", "seal", "--seal=0123abcd", run[0])).MustSucceed();

        using var store = new VolumeStore();
        await ArchiveWait.OpenAsync(
            FolderIn(store), each => each.Windows[^1].End.Source?.Seal is null, TimeSpan.FromMinutes(5), Token);
        return id;
    }

    private ArchiveFolder FolderIn(VolumeStore store) => new(store, $"{_folder["archive"][1..]}/");

    private Task<ProgramRun> ArchiveAsync(string[] words, Dictionary<string, string>? variables = null) =>
        ProgramRun.StartAsync(NodeProgram.Ours.File, ["archive", .. words, $"--from={Url}"], environment: variables);

    private async Task MustEncryptOutputAsync(string identity, ProgramRun plain)
    {
        using ECDiffieHellman reader = EncryptedLog.CreateKey();
        string[] command = ["lost-writes", EncryptedLog.Flag, EncryptedLog.PublicKeyOf(reader), identity];

        ProgramRun listed = (await ArchiveAsync([.. command, "--write-out=json"])).MustSucceed();
        await ArchiveAsync([.. command, "--limit=none", $"--message-file={_folder["message"]}"]);

        string message = await File.ReadAllTextAsync(_folder["message"], Token);
        Assert.All([listed.Output + listed.Errors, message], text => Assert.Matches(@"\Aencrypted:\S+$", text));
        Assert.Contains(plain.Output, EncryptedLog.Decrypt(listed.Output, reader), Ordinal);
        Assert.Contains("--limit", EncryptedLog.Decrypt(message, reader), Ordinal);
    }
}
