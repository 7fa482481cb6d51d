using System.Text.Json;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Clusters;

/// <summary>The data directories and recorded responses of a long-lived cluster at one etcd version. Its history
/// includes in-place restores, learner joins and member replacements.</summary>
internal sealed class HistoryFixture : IDisposable
{
    private readonly List<TempDirectory> _folders = [];
    private readonly JsonDocument _document = Fixture.Json("history/expected");
    private readonly JsonElement _expected;

    public HistoryFixture(string version)
    {
        _expected = _document.RootElement.GetProperty(version);
        foreach (JsonProperty member in _expected.GetProperty("addresses").EnumerateObject())
        {
            TempDirectory folder = Fixture.Unpack($"history/{version}-{member.Name}");
            _folders.Add(folder);
            Settings.Add(new NodeSettings(folder[$"{member.Name}.etcd"])
            {
                Name = member.Name,
                ClientAddress = member.Value.GetString() + ":2379",
                PeerAddress = member.Value.GetString() + ":2380",
            });
        }
    }

    public List<NodeSettings> Settings { get; } = [];

    /// <summary>The expected member list, sorted by ID.</summary>
    public string Members => string.Join('\n', _expected.GetProperty("members").EnumerateArray().Select(static member =>
        Describe(
            member.GetProperty("id").GetString()!,
            member.GetProperty("name").GetString()!,
            member.GetProperty("peerURLs")[0].GetString()!,
            member.GetProperty("clientURLs")[0].GetString()!,
            member.GetProperty("isLearner").GetBoolean())));

    /// <summary>Reads one member's local (non-linearizable) member list.</summary>
    public static async Task<string> ListAsync(NodeProcess member)
    {
        using var client = new ApiClient(member.Url);
        MemberListResponse list = await client.CallAsync<MemberListResponse>(
            "Cluster/MemberList", new MemberListRequest { Linearizable = false });
        return string.Join('\n', list.Members.OrderBy(static each => each.ID).Select(static each => Describe(
            $"{each.ID:x}", each.Name, each.PeerURLs[0], each.ClientURLs.FirstOrDefault("none"), each.IsLearner)));
    }

    /// <summary>Asserts that all members have the recorded keys.</summary>
    public async Task MustHaveKeysAsync(TestCluster cluster)
    {
        long revision = _expected.GetProperty("revision").GetInt64();
        var request = new HashKVRequest { Revision = revision };
        foreach (string name in cluster.Nodes.Keys)
        {
            HashKVResponse hash = await cluster.AskAsync<HashKVResponse>(name, "Maintenance/HashKV", request);
            Assert.Equal(_expected.GetProperty("hashkv").GetUInt32(), hash.Hash);
            var all = new RangeRequest
            {
                Key = ByteString.CopyFrom(0),
                RangeEnd = ByteString.CopyFrom(0),
                Revision = revision,
                CountOnly = true,
            };
            RangeResponse range = await cluster.AskAsync<RangeResponse>(name, "KV/Range", all);
            Assert.Equal(_expected.GetProperty("keys").GetInt64(), range.Count);
        }
    }

    public void Dispose()
    {
        _document.Dispose();
        foreach (TempDirectory folder in _folders)
            folder.Dispose();
    }

    private static string Describe(string id, string name, string peerUrl, string clientUrl, bool isLearner) =>
        $"{id} {name} {peerUrl} {clientUrl} {(isLearner ? "learner" : "voter")}";
}
