using System.Security.Cryptography;
using System.Text.Json;
using Etcdserverpb;
using Grpc.Core;
using Kv.Backup;
using Kv.Client;
using Kv.Files;
using Kv.Node.Tests.Cli;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Snapshots;

/// <summary>Tests <c>snapshot take</c> with a snapshot made by real etcd.</summary>
public sealed class SnapshotTakerTests : IAsyncLifetime
{
    private const string Name = "3.5.30-snapshot.db";

    private readonly TempDirectory _made = Fixture.Decompress(Name);
    private readonly TempDirectory _folder = new();
    private SnapshotServer _member = null!;
    private SnapshotServer _other = null!;

    private string Target => _folder["kept/one.db"];

    [Fact]
    public void A_snapshot_is_verified_and_stored()
    {
        (int exit, string output, string error) = Take("me");

        Assert.Equal((0, ""), (exit, error));
        var answer = JsonElement.Parse(output);
        byte[] kept = File.ReadAllBytes(Target);
        Assert.Equal(_member.File, kept);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, new FileInfo(Target).UnixFileMode);
        Assert.True(answer.GetProperty("verified").GetBoolean());
        Assert.Equal(kept.Length, answer.GetProperty("size").GetInt64());
        Assert.Equal(Convert.ToHexStringLower(SHA256.HashData(kept)), answer.GetProperty("sha256").GetString());
        Assert.Equal(_member.HashAnswer!.HashRevision, answer.GetProperty("revision").GetInt64());
        Assert.Equal(output.Trim(), File.ReadAllText(_folder["message"]));
        Assert.Equal(["kept", "message"], Directory.EnumerateFileSystemEntries(_folder.Path)
            .Select(each => Path.GetFileName(each)).Order());
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(int.MaxValue, 1)]
    public void A_stale_token_is_retried_but_not_forever(int refusals, int exit)
    {
        _member.StaleCount = _other.StaleCount = refusals;

        Assert.Equal(exit, Take("me").Exit);
    }

    [Fact]
    public void A_retry_reuses_the_stored_snapshot_and_another_owner_is_rejected()
    {
        string first = Take("me").Output;
        Assert.Equal(1, _member.SnapshotCount + _other.SnapshotCount);

        (int exit, string output, _) = Take("me");
        Assert.Equal(0, exit);
        Assert.Equal(1, _member.SnapshotCount + _other.SnapshotCount);
        Assert.Equal(
            JsonElement.Parse(first).GetProperty("sha256").GetString(),
            JsonElement.Parse(output).GetProperty("sha256").GetString());

        (exit, _, string error) = Take("somebody-else");
        Assert.Equal(1, exit);
        Assert.Contains("belongs to me", error, StringComparison.Ordinal);

        Delete("somebody-else", expectedExit: 1);
        Assert.Equal(_member.File, File.ReadAllBytes(Target));
    }

    [Fact]
    public void Verify_compares_a_stored_snapshot_with_its_label_and_states_why_it_fails()
    {
        Assert.Equal((1, "FileMissing", null), Verify());
        Take("me");
        Assert.Equal((0, null, null), Verify());
        Assert.Equal((0, null, null), Verify("--owner", "me"));
        Assert.Equal((1, "OtherOwner", "me"), Verify("--owner", "somebody-else"));

        File.WriteAllBytes(Target, new byte[_member.File.Length]);
        Assert.Equal((1, "Other", null), Verify("--owner", "me"));

        File.Delete($"{Target}.label");
        Assert.Equal((1, "NoOwner", null), Verify("--owner", "me"));
        Assert.Equal((1, "Other", null), Verify());
    }

    [Fact]
    public void Take_without_endpoints_reports_a_missing_file_to_operators_of_all_releases()
    {
        NodeCommandsTests.Run(
            "snapshot", "take", "--endpoints=,", "--to", $"file://{Target}", "--owner", "me",
            "--message-file", _folder["message"]);

        Assert.Matches("no member responded.*\"reason\":\"FileMissing\"", File.ReadAllText(_folder["message"]));
    }

    [Fact]
    public void A_file_that_reads_back_differently_is_not_verified()
    {
        Take("me");
        byte[] stored = File.ReadAllBytes(Target);
        stored[stored.Length / 2] ^= 1;
        File.WriteAllBytes(Target, stored);

        (int exit, _, string error) = Take("me");

        Assert.Equal(1, exit);
        Assert.Contains("one.db reads back with SHA-256", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("team%231", "team#1")]
    [InlineData("%252e%252e%252fgone", "%2e%2e%2fgone")]
    [InlineData("a b%3F%5C%24(ü)+|", @"a b?\$(ü)+|")]
    [InlineData("ü 100%25 %2541", "ü 100% %41")]
    public void A_location_is_unescaped_once(string escaped, string folder)
    {
        (int exit, _, string error) = NodeCommandsTests.Run(
            "snapshot", "take", "--endpoints", $"{_member.Address}", "--owner", "me",
            "--to", $"file://{_folder.Path}/{escaped}/one.db");

        Assert.Equal((0, ""), (exit, error));
        Assert.Equal(_member.File, File.ReadAllBytes(_folder[$"{folder}/one.db"]));
    }

    [Fact]
    public void Followers_are_preferred_to_the_leader_and_learners_are_never_used()
    {
        _other.Told.Header.MemberId = 2;
        Take("me");
        Assert.Equal((0, 1), (_member.SnapshotCount, _other.SnapshotCount));

        _other.Told.IsLearner = true;
        Delete("me");
        Take("me");
        Assert.Equal((1, 1), (_member.SnapshotCount, _other.SnapshotCount));
    }

    [Fact]
    public void A_member_that_is_behind_or_corrupt_or_without_a_leader_is_not_asked()
    {
        _member.Told.RaftIndex = 5000;
        _other.Told.Errors.Add("memberID:1 alarm:CORRUPT");

        (int exit, _, string error) = Take("me");

        Assert.Equal(1, exit);
        Assert.Contains("is 4990 entries behind", error, StringComparison.Ordinal);
        Assert.Contains("has an active CORRUPT alarm", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Endpoints_of_different_clusters_are_rejected()
    {
        _other.Told.Header.ClusterId = 0xD;

        Assert.Contains("different clusters", Take("me").Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Corruption_in_transit_is_detected_and_nothing_is_stored()
    {
        foreach (SnapshotServer server in new[] { _member, _other })
            server.File[20_000] ^= 1;

        (int exit, _, string error) = Take("me");

        Assert.Equal(1, exit);
        Assert.Contains("expected sha256", error, StringComparison.Ordinal);
        Assert.Contains("expected sha256", File.ReadAllText(_folder["message"]), StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFiles(_folder["kept"]));
    }

    [Fact]
    public void A_snapshot_whose_hash_differs_from_another_member_is_rejected()
    {
        _other.HashAnswer = new HashKVResponse(_other.HashAnswer) { Hash = _other.HashAnswer!.Hash + 1 };
        _member.HashAnswer = _other.HashAnswer;

        (int exit, _, string error) = Take("me");

        Assert.Equal(1, exit);
        Assert.Contains("either the snapshot or that member is damaged", error, StringComparison.Ordinal);
        Assert.False(File.Exists(Target));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    public async Task A_snapshot_that_one_member_disputes_needs_a_majority(int disputing, int exit)
    {
        var hash = new HashKVResponse(_member.HashAnswer);
        await using var third = new SnapshotServer { File = _member.File, HashAnswer = hash };
        await third.StartAsync();
        foreach (SnapshotServer server in new[] { _other, third }.Take(disputing))
            server.HashAnswer = new HashKVResponse(hash) { Hash = hash.Hash + 1 };

        (int found, _, string error) = NodeCommandsTests.Run(
            "snapshot", "take", "--endpoints", $"{_member.Address},{_other.Address},{third.Address}",
            "--to", $"file://{Target}", "--owner", "me", "--scratch", _folder.Path);

        Assert.True(found == exit, error);
    }

    [Theory]
    [InlineData("memberID:0 alarm:CORRUPT ")]
    [InlineData("alarm:CORRUPT ")]
    public void No_snapshot_is_taken_while_any_member_may_be_the_corrupt_one(string alarm)
    {
        _member.Told.Errors.Add(alarm);
        _other.Told.Errors.Add(alarm);

        Assert.Contains("a CORRUPT alarm without a member", Take("me").Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Without_a_comparable_hash_the_snapshot_is_kept_but_is_no_success()
    {
        _member.HashAnswer = null;
        _other.HashAnswer = null;

        (int exit, _, string error) = Take("me");

        Assert.Equal(1, exit);
        Assert.InRange(_member.SnapshotCount + _other.SnapshotCount, 2, 5);
        Assert.Contains("no member returned a comparable hash", error, StringComparison.Ordinal);
        Assert.Equal(_member.File, File.ReadAllBytes(Target));
        Assert.Contains("is whole and was kept", Take("me").Error, StringComparison.Ordinal);
        string list = NodeCommandsTests.Run("snapshot", "list", "--in", $"file://{_folder["kept"]}").Output;
        Assert.Contains(" unconfirmed,", list, StringComparison.Ordinal);

        // Earlier releases ignore a label without this field.
        using var label = JsonDocument.Parse(File.ReadAllText(Target + ".label"));
        Assert.False(label.RootElement.TryGetProperty("Sha256", out _));
        Delete("me");
        Assert.Empty(Directory.EnumerateFiles(_folder["kept"]));
    }

    [Fact]
    public async Task A_long_transfer_is_not_repeated_for_a_confirmation()
    {
        _member.HashAnswer = null;

        Assert.False((await TakeLongAsync()).Verified);
        Assert.Equal(1, _member.SnapshotCount);
    }

    [Fact]
    public async Task A_slow_hash_runs_beside_the_transfer_and_survives_a_compaction()
    {
        var hashed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        (_member.Hashing, _member.Sending, _member.IsAlwaysCompacting) = (hashed.Task, hashed.SetResult, true);

        Assert.True((await TakeLongAsync()).Verified);
        Assert.Equal((1, false), (_member.SnapshotCount, _member.HasCheckedFile));
    }

    [Fact]
    public async Task The_wait_for_a_hash_ends_when_the_member_stops_responding()
    {
        (_member.Hashing, _member.SilenceCount) = (new TaskCompletionSource().Task, 1);
        using var channel = new ClientChannel(_member.Address);

        Task asking = MemberHash.AskAsync(new(channel), 0, 0, TimeSpan.FromMilliseconds(100), default);

        await Assert.ThrowsAsync<RpcException>(
            () => asking.WaitAsync(Eventually.Deadline, TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData(0u, 0)]
    [InlineData(1u, 1)]
    public void If_compactions_outrun_the_transfer_a_hash_from_just_before_it_is_compared(uint error, int exit)
    {
        KeyValueHash early = HistoryHash.Compute(new RealDisk(), _made[Name], _member.HashAnswer!.HashRevision - 1);
        foreach (SnapshotServer server in new[] { _member, _other })
        {
            server.IsAlwaysCompacting = true;
            (server.HashAnswer!.Hash, server.HashAnswer.HashRevision) = (early.Hash ^ error, early.Revision);
        }

        Assert.Equal(exit, Take("me").Exit);
        Assert.Equal((1, exit == 0), (_member.SnapshotCount + _other.SnapshotCount, File.Exists(Target)));
    }

    [Fact]
    public void An_interrupted_download_is_retried_on_another_member()
    {
        foreach (SnapshotServer server in new[] { _member, _other })
            (server.BreaksAfter, server.BreakCount) = (100_000, 1);

        Assert.Equal(0, Take("me").Exit);
        Assert.Equal(3, _member.SnapshotCount + _other.SnapshotCount);
    }

    [Fact]
    public void Only_a_Job_takes_an_earlier_snapshot_for_its_own()
    {
        Assert.Equal((0, 0), (Take("me").Exit, Take("me").Exit));

        (int exit, string output, string error) = NodeCommandsTests.Run(
            "snapshot", "take", "--endpoints", _member.Address.Authority, "--to", Target, "--owner", "me");

        Assert.Equal((1, ""), (exit, output));
        Assert.Contains("already holds a snapshot", error, StringComparison.Ordinal);
        Assert.Equal(_member.File, File.ReadAllBytes(Target));
    }

    [Fact]
    public async Task An_earlier_copy_counts_only_if_it_is_of_the_same_snapshot()
    {
        using var store = new VolumeStore();
        using var other = new MemoryStream([1]);
        await new SnapshotStorage(store, _folder["other.db"][1..])
            .PutAsync("me", other, (sha256, size) => new("me", sha256, 1, size), CancellationToken.None);
        Take("me");

        Assert.Equal((0, 0, 1), (Copy(Target), Copy(Target), Copy(_folder["other.db"])));

        int Copy(string from) =>
            NodeCommandsTests.Run("snapshot", "copy", "--from", from, "--to", _folder["copy.db"], "--owner=me").Exit;
    }

    [Fact]
    public void A_partial_file_from_a_killed_attempt_is_overwritten()
    {
        Directory.CreateDirectory(_folder["kept"]);
        File.WriteAllBytes(_folder["kept/.one.db.partial"], new byte[_member.File.Length + (9 << 20)]);

        Assert.Equal(0, Take("me").Exit);

        Assert.Equal(_member.File, File.ReadAllBytes(Target));
        Assert.Equal(["one.db", "one.db.label"], Directory.EnumerateFiles(_folder["kept"])
            .Select(each => Path.GetFileName(each)).Order());
    }

    [Fact]
    public async Task A_member_is_asked_again_after_a_timeout()
    {
        _member.SilenceCount = 1;
        var options = new TakeOptions
        {
            Endpoints = [_member.Address],
            AnswerTimeout = TimeSpan.FromSeconds(1),
            OwnerUid = "me",
            ScratchFolder = _folder.Path,
            Log = TextWriter.Null,
        };

        using SnapshotSourceSelector choice =
            await SnapshotSourceSelector.AskAsync(options, TestContext.Current.CancellationToken);

        Assert.Single(choice.Fit);
    }

    [Fact]
    public void Unreachable_endpoints_are_reported()
    {
        (int exit, _, string error) = NodeCommandsTests.Run(
            "snapshot", "take", "--endpoints", "http://127.0.0.1:1", "--to", $"file://{Target}", "--owner", "me");

        Assert.Equal((1, "Error: no member responded at http://127.0.0.1:1/: Connection refused\n"), (exit, error));
    }

    public async ValueTask InitializeAsync()
    {
        string file = _made[Name];
        KeyValueHash hash = HistoryHash.Compute(new RealDisk(), file, revision: 0);
        _member = Member(file, hash);
        _other = Member(file, hash);
        await _member.StartAsync();
        await _other.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _member.DisposeAsync();
        await _other.DisposeAsync();
        _made.Dispose();
        _folder.Dispose();
    }

    private static SnapshotServer Member(string file, KeyValueHash hash) => new()
    {
        File = File.ReadAllBytes(file),
        HashAnswer = new HashKVResponse
        {
            Hash = hash.Hash,
            CompactRevision = hash.CompactRevision,
            HashRevision = hash.Revision,
        },
    };

    private (int Exit, string Output, string Error) Take(string owner) => NodeCommandsTests.Run(
        "snapshot", "take", "--endpoints", $"{_member.Address},{_other.Address}", "--to", $"file://{Target}",
        "--owner", owner, "--scratch", _folder.Path, "--message-file", _folder["message"]);

    private (int Exit, string? Reason, string? Owner) Verify(params string[] flags)
    {
        (int exit, _, _) = NodeCommandsTests.Run(
            ["snapshot", "verify", "--at", $"file://{Target}", "--message-file", _folder["message"], .. flags]);
        var message = System.Text.Json.Nodes.JsonNode.Parse(File.ReadAllText(_folder["message"]));
        return (exit, (string?)message?["reason"], (string?)message?["owner"]);
    }

    private async Task<TakenSnapshot> TakeLongAsync()
    {
        var options = new TakeOptions
        {
            Endpoints = [_member.Address],
            RetakeWithin = TimeSpan.Zero,
            OwnerUid = "me",
            ScratchFolder = _folder.Path,
            Log = TextWriter.Null,
        };
        using var store = new VolumeStore();
        return await new SnapshotTaker(new SnapshotStorage(store, Target[1..]), options)
            .RunAsync(TestContext.Current.CancellationToken);
    }

    private void Delete(string owner, int expectedExit = 0) => Assert.Equal(expectedExit, NodeCommandsTests.Run(
        "snapshot", "delete", "--at", $"file://{Target}", "--owner", owner).Exit);
}
