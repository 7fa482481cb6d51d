using System.Text.Json;
using Kv.Files;
using Kv.Files.Log;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests data directories of long-lived etcd clusters, which went through in-place restores, learner
/// promotions and member replacements. Their membership records contradict each other. etcd's recorded responses are
/// the expected result.</summary>
public sealed class HistoryTests
{
    private static readonly RealDisk Disk = new();

    public static TheoryData<string, string> All
    {
        get
        {
            var all = new TheoryData<string, string>();
            using JsonDocument expected = Fixture.Json("history/expected");
            foreach (JsonProperty version in expected.RootElement.EnumerateObject())
            {
                foreach (JsonProperty member in version.Value.GetProperty("addresses").EnumerateObject())
                    all.Add(version.Name, member.Name);
            }

            return all;
        }
    }

    [Theory]
    [MemberData(nameof(All))]
    public void A_member_has_the_members_and_the_keys_that_its_cluster_had(string version, string name)
    {
        using TempDirectory unpacked = Fixture.Unpack($"history/{version}-{name}");
        using JsonDocument document = Fixture.Json("history/expected");
        JsonElement expected = document.RootElement.GetProperty(version);
        var files = new MemberFiles(unpacked[$"{name}.etcd"]);
        IReadOnlyList<string> repairs;
        using (SteppedMember member = Open(files))
        {
            Check(expected, member);
            repairs = member.Opened.Repairs;
            member.Commit();
        }

        // etcd before 3.5.20 did not persist promotions in the page file. Later versions had already repaired these
        // files.
        Assert.Equal(version == "3.5.16", repairs.Count > 0);
        Assert.Equal(version == "3.5.16", repairs.Contains("member fdabf05f0c18e2f5 (b) is a voter, not a learner"));

        using SteppedMember again = Open(files);
        Check(expected, again);
        Assert.Empty(again.Opened.Repairs);
    }

    /// <summary>Without <c>.snap</c> files, member names come only from the page file, but the WAL still determines the
    /// voters.</summary>
    [Theory]
    [MemberData(nameof(All))]
    public void Voters_are_recovered_without_snap_files(string version, string name)
    {
        using TempDirectory unpacked = Fixture.Unpack($"history/{version}-{name}");
        using JsonDocument document = Fixture.Json("history/expected");
        var files = new MemberFiles(unpacked[$"{name}.etcd"]);
        foreach (string file in Directory.EnumerateFiles(files.Snapshots, "*.snap"))
            File.Delete(file);

        using SteppedMember member = Open(files);
        ulong[] voters = Ids(document.RootElement.GetProperty(version));
        Assert.Equal(voters, member.Status.Conf.Voters.Select(voter => voter.Value));
        Assert.Equal(voters, member.Store.Members.Members.Select(each => each.Id));
        Assert.All(member.Store.Members.Members, each => Assert.False(each.IsLearner));
    }

    /// <summary>The fixture's page files list two promoted members as learners, and there are no <c>.snap</c> files
    /// yet.</summary>
    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    [InlineData("c")]
    public void Learner_promotions_are_recovered_from_the_WAL(string name)
    {
        using TempDirectory unpacked = Fixture.Unpack("history/promoted-learners");
        using SteppedMember member = Open(new MemberFiles(unpacked[name]));
        Assert.Equal(3, member.Status.Conf.Voters.Count);
        Assert.Empty(member.Status.Conf.Learners);
        Assert.Equal(["a", "b", "c"], member.Store.Members.Members.Select(each => each.Name).Order());
        Assert.All(member.Store.Members.Members, each => Assert.False(each.IsLearner));
        Assert.NotEmpty(member.Opened.Repairs);
    }

    /// <summary>The first kv-node release took the learner limit from a flag and did not store it in entries.
    /// </summary>
    [Fact]
    public void Learners_that_the_first_release_accepted_stay_members()
    {
        using TempDirectory unpacked = Fixture.Unpack("history/three-learners");
        using SteppedMember member = Open(new MemberFiles(unpacked["m"]));
        Assert.Equal(3, member.Status.Conf.Learners.Count);
        Assert.Equal(3, member.Store.Members.Members.Count(each => each.IsLearner));
        Assert.Empty(member.Opened.Repairs);
        Assert.Equal("v", member.Get("k"));
    }

    /// <summary>An in-place restore gives a member its original bootstrap ID, even if the old cluster had removed that
    /// ID.</summary>
    [Fact]
    public void A_removal_record_from_a_former_cluster_is_ignored()
    {
        using TempDirectory unpacked = Fixture.Unpack("history/3.5.30-b");
        var files = new MemberFiles(unpacked["b.etcd"]);
        using (SteppedMember before = Open(files))
        {
            before.Store.Backend.Put(StoreBucket.MembersRemoved, "fdabf05f0c18e2f5"u8, "removed"u8.ToArray());
            before.Commit();
        }

        using SteppedMember member = Open(files);
        Assert.False(member.Store.Members.IsRemoved(member.Id.Value));
        Assert.Equal(["member fdabf05f0c18e2f5 was not removed from this cluster"], member.Opened.Repairs);
    }

    private static SteppedMember Open(MemberFiles files) =>
        SteppedMember.Open(Disk, files, MemberLog.Find(Disk, files)!, new LogOptions());

    private static void Check(JsonElement expected, SteppedMember member)
    {
        Assert.Equal(Ids(expected), member.Status.Conf.Voters.Select(voter => voter.Value));
        Assert.Empty(member.Status.Conf.Learners);
        Assert.Equal(
            expected.GetProperty("members").EnumerateArray().Select(Describe),
            member.Store.Members.Members.Select(Describe));
        Assert.Equal(expected.GetProperty("revision").GetInt64(), member.Store.Kv.CurrentRevision);
        Assert.Equal(KvError.None, member.Store.Kv.HashKv(0, out KeyValueHash hash));
        Assert.Equal(expected.GetProperty("hashkv").GetUInt32(), hash.Hash);
    }

    private static ulong[] Ids(JsonElement expected) =>
    [
        .. expected.GetProperty("members").EnumerateArray()
            .Select(member => Convert.ToUInt64(member.GetProperty("id").GetString(), 16)),
    ];

    private static string Describe(JsonElement member) => string.Join(
        ' ',
        member.GetProperty("id").GetString(),
        member.GetProperty("isLearner").GetBoolean() ? "learner" : "voter",
        member.GetProperty("name").GetString(),
        member.GetProperty("peerURLs")[0].GetString(),
        member.GetProperty("clientURLs")[0].GetString());

    private static string Describe(ClusterMember member) => string.Join(
        ' ',
        MemberIds.ToText(member.Id),
        member.IsLearner ? "learner" : "voter",
        member.Name,
        Assert.Single(member.PeerUrls),
        Assert.Single(member.ClientUrls));
}
