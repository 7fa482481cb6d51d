using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Store.Watching;
using Kv.Testing;

namespace Kv.Node.Tests.Watching;

/// <summary>Replays Watch scenarios recorded from a real etcd 3.7.1, in order and on one store. It skips those about
/// gRPC itself (38), timing (39 to 41; see the progress transcript) and tokens (43 to 47).</summary>
public sealed class RecordedWatchTests
{
    private static readonly string File = Path.GetFullPath(
        Path.Combine(Path.GetDirectoryName(ThisFile())!, "../../fixtures/wire/watch-3.7.1.jsonl"));

    private readonly JsonParser _parser = new(JsonParser.Settings.Default);

    [Fact]
    public void Answers_as_the_recorded_server_did()
    {
        var world = new RecordedWatchHarness();
        int played = 0;
        foreach (string line in System.IO.File.ReadLines(File))
        {
            JsonObject scenario = JsonNode.Parse(line)!.AsObject();
            if (scenario["server"]!.GetValue<string>() != "default" || Has(scenario, "send_raw"))
                continue;
            Play(world, scenario);
            played++;
        }

        Assert.Equal(37, played);
    }

    /// <summary>The scenario's user may read the key "ok" and the prefix "p/".</summary>
    [Fact]
    public void Permission_is_checked_on_the_effective_watch_range()
    {
        var world = new RecordedWatchHarness { Refuse = RefuseAsRecorded };
        JsonObject scenario = System.IO.File.ReadLines(File)
            .Select(line => JsonNode.Parse(line)!.AsObject())
            .Single(found => found["n"]!.GetValue<int>() == 42);
        Play(world, scenario);
    }

    private static string? RefuseAsRecorded(WatchRange range)
    {
        string key = MemoryStore.Text(range.Key);
        bool mayWatch = range.IsSingleKey
            ? key == "ok" || key.StartsWith("p/", StringComparison.Ordinal)
            : string.CompareOrdinal(key, "p/") >= 0 && !range.IsOpenEnded
                && string.CompareOrdinal(MemoryStore.Text(range.RangeEnd), "p0") <= 0;
        return mayWatch ? null : "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
    }

    private void Play(RecordedWatchHarness world, JsonObject scenario)
    {
        string name = $"{scenario["n"]} {scenario["name"]}";
        if (scenario["n"]!.GetValue<int>() == 24)
            world.PutAndDeleteSomeKeys();
        world.OpenStream();
        foreach (JsonNode? step in scenario["steps"]!.AsArray())
        {
            if (step!["send"] is { } request)
                world.Send(_parser.Parse<WatchRequest>(Expand(request).ToJsonString()));
            else if (step["call"] is { } path)
                world.Call(path.GetValue<string>(), Expand(step["request"]!));
            else if (step["wait_ms"] is not null)
                world.ExpireLeases();

            List<string> expected =
                [.. FragmentHeaders.Lower(step["recv"]!.AsArray().Select(Parse)).Select(Normalized)];
            List<string> actual = [.. world.Receive().Select(Normalized)];
            Assert.True(
                SameForEachWatcher(expected, actual),
                $"{name}, {step.ToJsonString()[..Math.Min(200, step.ToJsonString().Length)]}\nexpected:\n" +
                $"{string.Join('\n', expected)}\nbut was:\n{string.Join('\n', actual)}");
        }

        world.CloseStream();
    }

    private static bool Has(JsonObject scenario, string step) =>
        scenario["steps"]!.AsArray().Any(found => found![step] is not null);

    /// <summary>Responses to different watchers come in any order.</summary>
    private bool SameForEachWatcher(List<string> expected, List<string> actual) =>
        expected.Count == actual.Count
        && expected.GroupBy(WatchIdOf).All(
            ofWatcher => ofWatcher.SequenceEqual(actual.Where(other => WatchIdOf(other) == ofWatcher.Key)));

    private long WatchIdOf(string response) => _parser.Parse<WatchResponse>(response).WatchId;

    private WatchResponse Parse(JsonNode? response) => _parser.Parse<WatchResponse>(Expand(response!).ToJsonString());

    private static string Normalized(WatchResponse response)
    {
        response.Header = new ResponseHeader { Revision = response.Header.Revision };
        return JsonFormatter.Default.Format(response);
    }

    /// <summary>Expands shorthand such as <c>{"$b64_repeat": ["a", 3]}</c>.</summary>
    private static JsonNode Expand(JsonNode node)
    {
        if (node is JsonArray array)
            return new JsonArray([.. array.Select(item => Expand(item!))]);
        if (node is not JsonObject fields)
            return node.DeepClone();
        if (fields["$b64_repeat"] is JsonArray repeat)
        {
            string value = new(repeat[0]!.GetValue<string>()[0], repeat[1]!.GetValue<int>());
            return JsonValue.Create(Convert.ToBase64String(MemoryStore.Bytes(value)));
        }

        return new JsonObject(fields.Select(field => KeyValuePair.Create(field.Key, (JsonNode?)Expand(field.Value!))));
    }

    private static string ThisFile([CallerFilePath] string path = "") => path;
}
