using System.Text;
using System.Text.Json.Nodes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Plugin.Kube;
using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs <c>kubectl kv backups</c>, with a script in place of kubectl.</summary>
public sealed class BackupListTests : IDisposable
{
    private const string Script = """
        case "$*" in
        *kvclusters*) cat cluster;;
        *kvsnapshots*) cat snapshots;;
        *secret/demo-snapshot-files*) cat ledger 2> /dev/null || { echo forbidden >&2; exit 1; };;
        esac
        """;

    private readonly ScriptedKubectl _kubectl = new(Script);

    public BackupListTests()
    {
        _kubectl.Write("snapshots", $$"""{ "items": [{{Snapshot("older", 10)}}] }""");
        _kubectl.Write("cluster", $$"""
            { "metadata": { "name": "demo", "namespace": "prod" }, "spec": { "archive": {} },
              "status": { "clusterId": "e1", "archive": { {{Window(4, 90)}}, "earlierTimelines": [
                { "clusterId": "90", {{Window(1, 1)}} }, { "clusterId": "a0", {{Window(2, 50)}} },
                { "clusterId": "e1", {{Window(3, 70)}} }] } } }
            """);
    }

    [Fact]
    public async Task A_snapshot_whose_object_was_deleted_is_listed_while_its_file_is_kept()
    {
        WriteLedger(PackedData.Pack(Encoding.UTF8.GetBytes($"[{Snapshot("newer", 11)},{Snapshot("older", 10)}]")));

        (_, string text, string error) = await _kubectl.RunPluginAsync("backups demo");
        (_, string json, _) = await _kubectl.RunPluginAsync("backups demo -o json");

        Assert.Matches("MESSAGE\nnewer +Done,NoObject .* b/newer\nolder +Done +.*\nNoObject: .*importExisting", text);
        Assert.Equal("", error);
        Assert.Equal(
            ["newer false", "older true"],
            JsonNode.Parse(json).Items("snapshots").Select(each => $"{each["name"]} {each["hasObject"]}"));
    }

    [Theory]
    [InlineData("2000", false)]
    [InlineData("2999", true)]
    public async Task The_status_says_if_the_newest_snapshot_is_older_than_the_cluster(string year, bool isOlder)
    {
        JsonNode cluster = _kubectl.ReadJson("cluster");
        cluster["metadata"]!["creationTimestamp"] = $"{year}-01-01T00:00:00Z";
        _kubectl.Write("cluster", cluster.ToJsonString());

        (_, string text, _) = await _kubectl.RunPluginAsync("status demo");

        Assert.Matches("Snapshot +older, ", text);
        Assert.Equal(isOlder, text.Contains("from before this KvCluster was created", Ordinal));
    }

    [Theory]
    [InlineData(false, "cannot be read: forbidden")]
    [InlineData(true, "is damaged")]
    public async Task Without_the_operators_list_a_note_says_what_may_be_missing(bool isReadable, string cause)
    {
        if (isReadable)
            WriteLedger([1, 2, 3]);

        (int code, string json, string error) = await _kubectl.RunPluginAsync("backups demo -o json");

        Assert.Equal((0, 1), (code, JsonNode.Parse(json).Items("snapshots").Length));
        Assert.Contains($"the Secret demo-snapshot-files {cause}", error, Ordinal);
    }

    [Fact]
    public async Task Timelines_are_named_by_their_times_and_origins()
    {
        (_, string output, _) = await _kubectl.RunPluginAsync("backups demo");

        Assert.Matches(
            """
            Restorable  2026-01-04T01:00:00Z to 2026-01-04T02:00:00Z .*: the present data .--timeline 4.
             +2026-01-03.*: this cluster before a gap or a recovery .--timeline 3.
             +2026-01-02.*: the cluster a0, before a restore, reinstall or promotion .--timeline 2.
             +2026-01-01.*: an empty cluster .--timeline 1.
            """,
            output);
    }

    public void Dispose() => _kubectl.Dispose();

    private static string Window(int timeline, int lastRevision) => $"""
        "timeline": {timeline}, "from": "2026-01-0{timeline}T01:00:00Z", "until": "2026-01-0{timeline}T02:00:00Z",
        "fromRevision": 1, "untilRevision": {lastRevision}
        """;

    private static string Snapshot(string name, int hour) => $$"""
        { "metadata": { "name": "{{name}}" }, "spec": { "cluster": "demo" }, "status": { "phase": "Done",
          "verified": true, "location": "b/{{name}}", "completedAt": "2026-01-31T{{hour}}:00:00Z" } }
        """;

    private void WriteLedger(byte[] packed) => _kubectl.Write(
        "ledger", $$"""{ "data": { "{{SnapshotLedger.Key}}": "{{Convert.ToBase64String(packed)}}" } }""");
}
