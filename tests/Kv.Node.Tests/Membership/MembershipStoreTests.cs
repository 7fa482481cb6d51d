using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Node.Tests.Leases;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Membership;

public sealed class MembershipStoreTests : IDisposable
{
    private readonly BackendOnDisk _disk = new();

    public static TheoryData<string, string> Fixtures => new()
    {
        { "3.4.23-clean", "m1" }, { "3.5.30-clean", "m1" }, { "3.6.13-clean", "m1" }, { "3.7.1-clean", "m1" },
        { "3.5.30-cluster-m1", "m1" }, { "3.7.1-cluster-m1", "m1" }, { "3.7.1-cluster-m2", "m2" },
        { "3.7.1-clustersnap-m3", "m3" },
    };

    public void Dispose() => _disk.Dispose();

    [Theory]
    [MemberData(nameof(Fixtures))]
    public void Reads_the_members_that_etcd_stored_and_writes_them_back_to_the_byte(string fixture, string member)
    {
        using var disk = BackendOnDisk.OfFixture(fixture, member);
        var members = new MembershipStore(disk.Backend);
        IEnumerable<string> expected = Expected(fixture, member).GetProperty("members").EnumerateArray()
            .Select(one => one.Deserialize<JsonObject>()!)
            .Select(one => $"{one["ID"]!["hex"]} {one["name"]} {(bool?)one["isLearner"] ?? false} " +
                $"{one["peerURLs"]!.ToJsonString()} {one["clientURLs"]?.ToJsonString() ?? "[]"}");
        Assert.Equal(expected, members.Members.Select(Describe));

        int compared = 0;
        disk.Backend.ForEach(StoreBucket.Members, (key, value) =>
        {
            ulong id = MemberJson.Decode(value, out _).Id;
            ClusterMember stored = members.Members.Single(one => one.Id == id);
            Assert.Equal(Encoding.UTF8.GetString(key), MemberIds.ToText(stored.Id));
            Assert.Equal(Encoding.UTF8.GetString(value), Encoding.UTF8.GetString(MemberJson.Encode(stored)));
            compared++;
        });
        Assert.Equal(members.Members.Count, compared);
    }

    [Fact]
    public void Removed_members_and_the_cluster_version_are_read_from_etcd_data()
    {
        using var disk = BackendOnDisk.OfFixture("3.7.1-cluster-m1");
        var members = new MembershipStore(disk.Backend);
        Assert.True(members.IsRemoved(0x3a61c40baf4c086e));
        Assert.False(members.IsRemoved(0x3a61c40baf4c086f));
        Assert.Equal("3.7.0", members.Version);
        Assert.Null(members.Downgrade);
    }

    /// <summary>Compares with the fixture's newest snapshot file, which has the same members. The indexes of the v2
    /// tree nodes are ignored.</summary>
    [Fact]
    public void Snapshot_files_contain_the_same_v2_store_tree_as_in_etcd()
    {
        using var disk = BackendOnDisk.OfFixture("3.7.1-cluster-m1");
        using TempDirectory files = Fixture.Unpack("3.7.1-cluster-m1");
        string newest = Directory.EnumerateFiles(files["m1.etcd/member/snap"], "*.snap").Max()!;
        byte[] file = File.ReadAllBytes(newest);
        int start = file.AsSpan().IndexOf("{\"Root\""u8);
        var reader = new Utf8JsonReader(file.AsSpan(start));
        JsonNode expected = JsonNode.Parse(ref reader)!;
        JsonNode written = JsonNode.Parse(new MembershipStore(disk.Backend).ToV2StoreJson())!;
        Assert.Equal(WithoutNumbers(expected["Root"]!), WithoutNumbers(written["Root"]!));
        Assert.Equal(
            expected["Stats"]!.AsObject().Select(count => count.Key),
            written["Stats"]!.AsObject().Select(count => count.Key));
    }

    [Fact]
    public void Membership_state_survives_a_restart()
    {
        var members = new MembershipStore(_disk.Backend);
        Add(members, 1, """{"id":1,"peerURLs":["http://a:1"],"name":"a"}""");
        Add(members, 2, """{"id":2,"peerURLs":["http://b:1"]}""");
        Assert.Equal(KvError.None, members.Apply(MemberChange.Remove, 2, []));
        members.SetAttributes(1, "\"é", ["http://a:2"]);
        members.SetAttributes(2, "gone", []);
        members.SetVersion("3.6.0");
        members.SetDowngrade("3.5.0");

        _disk.Reopen();
        members = new MembershipStore(_disk.Backend);
        Assert.Equal("1 \"é False [\"http://a:1\"] [\"http://a:2\"]", Describe(Assert.Single(members.Members)));
        Assert.True(members.IsRemoved(2));
        Assert.Equal("3.6.0", members.Version);
        Assert.Equal("3.5.0", members.Downgrade);
        Assert.True(_disk.Backend.TryGet(StoreBucket.Cluster, "downgrade"u8, out byte[] downgrade));
        Assert.Equal("""{"target-version":"3.5.0","enabled":true}""", Encoding.UTF8.GetString(downgrade));
        Assert.True(_disk.Backend.TryGet(StoreBucket.MembersRemoved, "2"u8, out byte[] removed));
        Assert.Equal("removed", Encoding.UTF8.GetString(removed));
    }

    [Theory]
    [InlineData("3.7.0", "3.6.0", "3.6.0")]
    [InlineData("3.7.0", "3.5.0", null)] // 3.5 records no storage version
    [InlineData("3.6.0", "3.5.0", null)]
    [InlineData("3.6.0", "3.6.0", "3.6.0")]
    [InlineData("3.6.0", "3.7.0", "3.7.0")]
    [InlineData(null, "3.5.0", null)]
    [InlineData(null, "3.7.0", "3.7.0")]
    public void The_storage_version_follows_the_cluster_version(string? before, string version, string? after)
    {
        if (before is not null)
            _disk.Backend.Put(StoreBucket.Meta, "storageVersion"u8, Encoding.ASCII.GetBytes(before));
        var members = new MembershipStore(_disk.Backend);
        members.SetVersion(version);
        bool isThere = _disk.Backend.TryGet(StoreBucket.Meta, "storageVersion"u8, out byte[] stored);
        Assert.Equal(after, isThere ? Encoding.ASCII.GetString(stored) : null);
    }

    private static void Add(MembershipStore members, ulong id, string json) =>
        Assert.Equal(KvError.None, members.Apply(MemberChange.AddVoter, id, Encoding.UTF8.GetBytes(json)));

    private static JsonElement Expected(string fixture, string member)
    {
        string[] parts = fixture.Split('-');
        string file = parts.Length == 2 ? parts[0] : $"{parts[0]}-{parts[1]}";
        JsonElement root = Fixture.Json($"{file}-expected").RootElement;
        return parts.Length == 2
            ? root.GetProperty("variants").GetProperty(parts[1]).GetProperty("after_restart")
            : root.GetProperty("before_stop").GetProperty(member);
    }

    private static string WithoutNumbers(JsonNode node)
    {
        node["CreatedIndex"] = 0;
        node["ModifiedIndex"] = 0;
        foreach ((_, JsonNode? child) in node["Children"]?.AsObject() ?? [])
            WithoutNumbers(child!);
        return node.ToJsonString();
    }

    private static string Describe(ClusterMember member) =>
        $"{MemberIds.ToText(member.Id)} {member.Name} {member.IsLearner} " +
        $"{Plain(member.PeerUrls)} {Plain(member.ClientUrls)}";

    private static string Plain(IReadOnlyList<string> urls) => JsonSerializer.Serialize(urls);
}
