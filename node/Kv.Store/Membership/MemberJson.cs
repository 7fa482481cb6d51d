using System.Text.Encodings.Web;
using System.Text.Json;

namespace Kv.Store;

/// <summary>etcd's JSON format for a member, used in the database file and in membership changes:
/// <code>{"id":1,"peerURLs":["http://a:2380"],"isLearner":true,"name":"a",
///  "clientURLs":["http://a:2379"]}</code>
/// Empty fields are omitted, except for the peer URLs.</summary>
public static class MemberJson
{
    // This matches Go's escaping, except for HTML characters, which do not occur in these URLs.
    private static readonly JsonWriterOptions Style = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    // A kv-node extension. etcd ignores unknown fields.
    private const string LearnersMaxName = "learnersMax";

    // Go's JSON depth limit. Each path segment of a v2 key takes two levels in a .snap file.
    private const int DepthMax = 10_000;

    public static byte[] Encode(ClusterMember member) => Write(writer =>
    {
        writer.WriteStartObject();
        WriteFields(writer, member);
        writer.WriteEndObject();
    });

    /// <summary>Encodes the context for adding a learner when more than one is allowed. The entry carries the
    /// proposer's limit, so that every member applies the same one.</summary>
    public static byte[] EncodeLearner(ClusterMember member, int learnersMax) => Write(writer =>
    {
        writer.WriteStartObject();
        WriteFields(writer, member);
        writer.WriteNumber(LearnersMaxName, learnersMax);
        writer.WriteEndObject();
    });

    /// <summary>The context of a change that makes a learner a voter.</summary>
    public static byte[] EncodePromotion(ulong id) => Write(writer =>
    {
        writer.WriteStartObject();
        writer.WriteNumber("id", id);
        writer.WriteNull("peerURLs");
        writer.WriteBoolean("isPromote", true);
        writer.WriteEndObject();
    });

    /// <summary>Encodes the attributes that a member publishes: its name and client URLs.</summary>
    public static byte[] EncodeAttributes(ClusterMember member) => Write(writer =>
    {
        writer.WriteStartObject();
        if (member.Name.Length > 0)
            writer.WriteString("name", member.Name);
        WriteList(writer, "clientURLs", member.ClientUrls, isOptional: true);
        writer.WriteEndObject();
    });

    /// <summary>Encodes a member's peer URLs and learner flag.</summary>
    public static byte[] EncodeRaftAttributes(ClusterMember member) => Write(writer =>
    {
        writer.WriteStartObject();
        WriteList(writer, "peerURLs", member.PeerUrls, isOptional: false);
        if (member.IsLearner)
            writer.WriteBoolean("isLearner", true);
        writer.WriteEndObject();
    });

    /// <summary>Parses a member, or the context of a membership change.</summary>
    /// <exception cref="JsonException">The JSON is invalid.</exception>
    public static ClusterMember Decode(ReadOnlySpan<byte> json, out bool isPromotion)
    {
        bool promotes = false;
        ClusterMember member = Read(json, root =>
        {
            promotes = TryGet(root, "isPromote", out JsonElement promote) && promote.GetBoolean();
            return Decode(root);
        });
        isPromotion = promotes;
        return member;
    }

    /// <summary>Returns the limit that <see cref="EncodeLearner"/> wrote, or 0 if there is none.</summary>
    /// <exception cref="JsonException">The JSON is invalid.</exception>
    public static int ReadLearnersMax(ReadOnlySpan<byte> json) =>
        Read(json, static root => TryGet(root, LearnersMaxName, out JsonElement max) ? max.GetInt32() : 0);

    /// <summary>Parses exactly one JSON value.</summary>
    /// <exception cref="JsonException">The JSON is invalid, or does not have the types that <paramref name="read"/>
    /// expects.</exception>
    public static T Read<T>(ReadOnlySpan<byte> json, Func<JsonElement, T> read)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = DepthMax });
        using var document = JsonDocument.ParseValue(ref reader);
        _ = reader.Read(); // throws if anything follows
        try
        {
            return read(document.RootElement);
        }
        catch (Exception fault) when (fault is InvalidOperationException or FormatException)
        {
            // A value has the wrong type, is out of range or is not valid UTF-8.
            throw new JsonException(fault.Message, fault);
        }
    }

    /// <summary>Treats a null property as missing, as Go does.</summary>
    public static bool TryGet(JsonElement root, string name, out JsonElement value) =>
        root.TryGetProperty(name, out value) && value.ValueKind != JsonValueKind.Null;

    internal static ClusterMember Decode(JsonElement root) => new(
        TryGet(root, "id", out JsonElement id) ? id.GetUInt64() : 0,
        ReadList(root, "peerURLs"),
        TryGet(root, "isLearner", out JsonElement learner) && learner.GetBoolean(),
        TryGet(root, "name", out JsonElement name) ? name.GetString()! : "",
        ReadList(root, "clientURLs"));

    internal static byte[] Write(Action<Utf8JsonWriter> write)
    {
        using var stream = new MemoryStream();
        using (var writer = new Utf8JsonWriter(stream, Style))
            write(writer);
        return stream.ToArray();
    }

    private static void WriteFields(Utf8JsonWriter writer, ClusterMember member)
    {
        writer.WriteNumber("id", member.Id);
        WriteList(writer, "peerURLs", member.PeerUrls, isOptional: false);
        if (member.IsLearner)
            writer.WriteBoolean("isLearner", true);
        if (member.Name.Length > 0)
            writer.WriteString("name", member.Name);
        WriteList(writer, "clientURLs", member.ClientUrls, isOptional: true);
    }

    private static void WriteList(Utf8JsonWriter writer, string name, IReadOnlyList<string> values, bool isOptional)
    {
        if (isOptional && values.Count == 0)
            return;
        writer.WriteStartArray(name);
        foreach (string value in values)
            writer.WriteStringValue(value);
        writer.WriteEndArray();
    }

    private static string[] ReadList(JsonElement root, string name) =>
        TryGet(root, name, out JsonElement list)
            ? [.. list.EnumerateArray().Select(value => value.GetString() ?? "")]
            : [];
}
