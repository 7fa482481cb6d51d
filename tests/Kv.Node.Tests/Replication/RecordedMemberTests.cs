using Authpb;
using Etcdserverpb;
using Kv.Files;
using Kv.Files.Log;
using Kv.Node.Tests.Store;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests data directories of real etcd members, standalone and clustered. Applying their WALs must produce the
/// same state as in etcd.</summary>
public sealed class RecordedMemberTests
{
    private static readonly RealDisk Disk = new();
    private static readonly LogOptions Options = new();

    /// <summary>All fixtures: standalone members and the three members of each cluster, each with etcd's recorded
    /// responses.</summary>
    public static TheoryData<string> All => [.. Archives(static _ => true)];

    /// <summary>Excludes the member whose log starts with a snapshot from the leader.</summary>
    public static TheoryData<string> WithWholeLog =>
        [.. Archives(static archive => archive != "3.7.1-clustersnap-m3")];

    public static TheoryData<string> Clusters =>
        [.. Archives(IsOfCluster).Select(archive => archive[..^"-m1".Length]).Distinct()];

    [Theory]
    [MemberData(nameof(All))]
    public void An_etcd_member_opens_with_its_recorded_state(string archive)
    {
        using var recorded = RecordedMember.Of(archive);
        using TempDirectory unpacked = Fixture.Unpack(archive);
        var files = new MemberFiles(unpacked[$"{recorded.Name}.etcd"]);
        LogSummary? summary = MemberLog.Find(Disk, files);
        Assert.NotNull(summary);
        using var member = SteppedMember.Open(Disk, files, summary, Options);

        Assert.Equal(recorded.MemberId, member.Opened.Contents.Metadata.NodeId);
        Assert.Equal(recorded.ClusterId, member.Opened.Contents.Metadata.ClusterId);
        Assert.Equal(recorded.Conf, member.Opened.State.Conf);
        Assert.Null(member.Store.Members.Downgrade);
        Check(recorded, member, archive);
    }

    /// <summary>Deletes the page file and replays the whole WAL. The result must match etcd's store byte for byte, as
    /// checked by Maintenance.Hash over all buckets.</summary>
    [Theory]
    [MemberData(nameof(WithWholeLog))]
    public void A_log_of_etcd_applied_from_its_beginning_makes_the_same_store(string archive)
    {
        using var recorded = RecordedMember.Of(archive);
        using TempDirectory unpacked = Fixture.Unpack(archive);
        var files = new MemberFiles(unpacked[$"{recorded.Name}.etcd"]);
        File.Delete(files.PageFile);
        using var member = SteppedMember.Open(Disk, files, LogReader.Summarize(Disk, files.Log), Options);

        // Otherwise a member that was taken over from etcd would be outvoted.
        using TempDirectory original = Fixture.Unpack(archive);
        var kept = new MemberFiles(original[$"{recorded.Name}.etcd"]);
        using var taken = SteppedMember.Open(Disk, kept, MemberLog.Find(Disk, kept)!, Options);
        Assert.Equal(StateOf(taken), StateOf(member));
        Check(recorded, member, archive);

        StateHash StateOf(SteppedMember each) => new AppliedStates(each.Store).Report(new(Disk, files)).Hashes[^1];
    }

    /// <summary>The page file lags the WAL by a random amount, as after a crash. Recovery must apply each missing entry
    /// exactly once.</summary>
    [Theory]
    [Seeds(8)]
    public void A_page_file_of_any_age_catches_up_from_the_WAL(int seed)
    {
        const string Archive = "3.5.30-cluster-m2";
        const int Founders = 3;
        var random = new Random(seed);
        using var recorded = RecordedMember.Of(Archive);
        using TempDirectory unpacked = Fixture.Unpack(Archive);
        var files = new MemberFiles(unpacked["m2.etcd"]);
        LogSummary summary = LogReader.Summarize(Disk, files.Log);
        File.Delete(files.PageFile);

        ulong applied = Founders;
        while (applied < summary.State.Commit)
        {
            applied = Math.Min(applied + (ulong)random.Next(1, 120), summary.State.Commit);
            using var aged = SteppedMember.Open(Disk, files, summary, Options, last: applied);
            Assert.Equal(applied, aged.Store.Backend.ConsistentIndex);
            aged.Commit();
        }

        using var member = SteppedMember.Open(Disk, files, summary, Options);
        Check(recorded, member, Archive);
    }

    /// <summary>etcd 3.4 wrote plaintext passwords to the WAL. Only the hash may be stored.</summary>
    [Fact]
    public void A_password_in_a_log_of_etcd_3_4_is_hashed()
    {
        using TempDirectory unpacked = Fixture.Unpack("3.4.23-auth");
        var files = new MemberFiles(unpacked["m1.etcd"]);
        File.Delete(files.PageFile);
        using var member = SteppedMember.Open(Disk, files, LogReader.Summarize(Disk, files.Log), Options);
        foreach (string name in (string[])["root", "alice"])
        {
            Assert.True(member.Store.Auth.TryGetUser(name, out User? user));
            Assert.True(BCrypt.Net.BCrypt.Verify(name + "pw", user.Password.ToStringUtf8()));
        }
    }

    [Theory]
    [MemberData(nameof(Clusters))]
    public void The_members_of_a_cluster_have_equal_hashes_at_every_revision(string cluster)
    {
        string[] hashes = [.. Enumerable.Range(1, 3).Select(number => Hashes($"{cluster}-m{number}"))];
        Assert.Equal(hashes[0], hashes[1]);
        Assert.Equal(hashes[0], hashes[2]);
    }

    /// <summary>Checks that the fixtures contain v2 store requests. Otherwise the tests above would not cover them.
    /// </summary>
    [Theory]
    [InlineData("3.4.23-clean", 3)]
    [InlineData("3.5.30-cluster-m1", 4)]
    [InlineData("3.5.30-clean", 2)]
    [InlineData("3.6.13-clean", 0)]
    public void WALs_of_old_etcd_versions_contain_v2_requests(string archive, int atLeast)
    {
        using TempDirectory unpacked = Fixture.Unpack(archive);
        LogContents log = LogReader.Read(Disk, unpacked["m1.etcd/member/wal"], default);
        string[] paths =
        [
            .. log.Entries.Where(entry => entry.Type == (int)EntryType.Normal && !IsFramed(entry.Data.Span))
                .Select(entry => Request.Parser.ParseFrom(entry.Data.Span).Path),
        ];
        Assert.True(paths.Length >= atLeast && (atLeast > 0 || paths.Length == 0), string.Join('\n', paths));
        Assert.Equal(atLeast > 0, paths.Contains("/0/version"));
        Assert.Equal(atLeast > 0, paths.Any(path => path.EndsWith("/attributes", StringComparison.Ordinal)));
    }

    private static bool IsFramed(ReadOnlySpan<byte> entry) =>
        entry.IsEmpty || (LoggedRequest.TryParse(entry, out LoggedRequest request) && request.Field != 0);

    private static void Check(RecordedMember recorded, SteppedMember member, string archive)
    {
        Assert.Equal(recorded.Revision, member.Store.Kv.CurrentRevision);
        recorded.CheckKeys(member.Store.Kv, recorded.Revision);
        recorded.CheckBooks(member.Store);
        Assert.Equal(archive[..3] + ".0", member.Store.Members.Version);
        Assert.All(recorded.Removed, id => Assert.True(member.Store.Members.IsRemoved(id), $"{id:x}"));
        member.Commit();
        if (!archive.StartsWith("3.4", StringComparison.Ordinal)) // 3.4 compacts one more row
            recorded.CheckHash(member.Store.Backend);
    }

    private static string Hashes(string archive)
    {
        using var recorded = RecordedMember.Of(archive);
        using TempDirectory unpacked = Fixture.Unpack(archive);
        var files = new MemberFiles(unpacked[$"{recorded.Name}.etcd"]);
        using var member = SteppedMember.Open(Disk, files, LogReader.Summarize(Disk, files.Log), Options);
        MvccStore store = member.Store.Kv;
        var lines = new List<string>();
        for (long revision = store.CompactRevision; revision <= store.CurrentRevision; revision++)
        {
            Assert.Equal(KvError.None, store.HashKv(revision, out KeyValueHash hash));
            lines.Add($"{revision}: {hash}");
        }

        return string.Join('\n', lines);
    }

    private static bool IsOfCluster(string archive) => archive.Contains("-cluster", StringComparison.Ordinal);

    private static IEnumerable<string> Archives(Func<string, bool> isWanted) => Fixture.Archives.Where(archive =>
        !archive.Contains("damaged", StringComparison.Ordinal)
        && !archive.EndsWith("segments", StringComparison.Ordinal)
        && isWanted(archive));
}
