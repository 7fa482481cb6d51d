using System.Globalization;
using System.Text.Json.Nodes;

namespace Kv.Interop.Tests.Wire;

/// <summary>Masks the values in gateway responses that vary between runs, as listed in the recordings' README. Whether
/// a field is present is still compared.</summary>
public static class VaryingJson
{
    private const long TtlSlackSeconds = 10;
    private const string Anything = "*";

    // Client-chosen lease IDs in the recording have fewer digits. Server-chosen ones are random 63-bit numbers.
    private const int ServersLeaseDigitsMin = 12;

    private static readonly HashSet<string> Names =
    [
        "raft_term", "raftTerm", "raftIndex", "raftAppliedIndex", "dbSize", "dbSizeInUse", "token",
    ];

    /// <summary>Returns a copy with all varying values masked.</summary>
    public static JsonNode? Settled(JsonNode? node, string path, bool hashVaries) => node switch
    {
        JsonObject fields => SettledObject(fields, path, hashVaries),
        JsonArray items => new JsonArray([.. items.Select(item => Settled(item, path, hashVaries))]),
        _ => node?.DeepClone(),
    };

    /// <summary>Replaces the actual TTL with the recorded one if it is only slightly lower.</summary>
    public static void SettleTtl(JsonNode? recorded, JsonNode? found)
    {
        if (Seconds(recorded) is { } expected && Seconds(found) is { } actual
            && expected > 0 && actual <= expected && actual >= expected - TtlSlackSeconds)
        {
            found!["TTL"] = recorded!["TTL"]!.DeepClone();
        }
    }

    private static long? Seconds(JsonNode? answer) =>
        answer is JsonObject fields && (string?)fields["TTL"] is { } text
            ? long.Parse(text, CultureInfo.InvariantCulture)
            : null;

    private static JsonObject SettledObject(JsonObject fields, string path, bool hashVaries)
    {
        var settled = new JsonObject();
        bool isUnstarted = fields.ContainsKey("peerURLs") && !fields.ContainsKey("name");
        foreach ((string name, JsonNode? value) in fields.OrderBy(field => field.Key, StringComparer.Ordinal))
        {
            bool isHash = name == "hash" && (hashVaries || path.EndsWith("/hash", StringComparison.Ordinal));
            bool isServersLease =
                name == "ID" && fields.Count == 1 && value!.ToString().Length >= ServersLeaseDigitsMin;
            bool varies = Names.Contains(name) || isHash || isServersLease || (isUnstarted && name == "ID");
            settled[name] = varies ? Anything : Sorted(name, Settled(value, path, hashVaries));
        }

        return settled;
    }

    private static JsonNode? Sorted(string name, JsonNode? value) => (name, value) switch
    {
        ("members" or "keys", JsonArray items) => new JsonArray([.. items
            .Select(item => item!.DeepClone())
            .OrderBy(item => (item as JsonObject)?["name"]?.ToString() ?? item.ToString(), StringComparer.Ordinal)]),
        ("errors", JsonArray lines) =>
            new JsonArray([.. lines.Select(line => JsonValue.Create(((string)line!).Trim()))]),
        _ => value,
    };
}
