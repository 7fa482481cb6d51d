using System.Text.Encodings.Web;
using System.Text.Json;

namespace Kv.Store;

/// <summary>A member as etcd writes it into the page file and into changes of the membership:
/// <code>{"id":1,"peerURLs":["http://a:2380"],"isLearner":true,"name":"a","clientURLs":["http://a:2379"]}</code>
/// What is empty is left out, but for the peer URLs.</summary>
public static class MemberJson
{
    // Go does not escape what this one leaves alone, save for the marks of HTML, which no URL here has.
    private static readonly JsonWriterOptions Style = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    // Ours alone. etcd ignores fields that it does not know.
    private const string LearnersMaxName = "learnersMax";

    // Each segment of an API v2 key takes two levels in a .snap file. Go reads as many.
    private const int DepthMax = 10_000;

    public static byte[] Encode(ClusterMember member) => Write(writer =>
    {
        writer.WriteStartObject();
        WriteFields(writer, member);
        writer.WriteEndObject();
    });

    /// <summary>The context of a change that adds a learner to a cluster which may have more than one at a time. The
    /// limit of the proposing member travels with the entry, so that every member applies the same one.</summary>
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

    /// <summary>What the member says of itself.</summary>
    public static byte[] EncodeAttributes(ClusterMember member) => Write(writer =>
    {
        writer.WriteStartObject();
        if (member.Name.Length > 0)
            writer.WriteString("name", member.Name);
        WriteList(writer, "clientURLs", member.ClientUrls, isOptional: true);
        writer.WriteEndObject();
    });

    /// <summary>What Raft's membership says of it.</summary>
    public static byte[] EncodeRaftAttributes(ClusterMember member) => Write(writer =>
    {
        writer.WriteStartObject();
        WriteList(writer, "peerURLs", member.PeerUrls, isOptional: false);
        if (member.IsLearner)
            writer.WriteBoolean("isLearner", true);
        writer.WriteEndObject();
    });

    /// <summary>Reads a member, or the context of a change.</summary>
    /// <exception cref="JsonException">It is no such JSON.</exception>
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

    /// <summary>The limit that <see cref="EncodeLearner"/> wrote; 0 if there is none.</summary>
    /// <exception cref="JsonException">It is no such JSON.</exception>
    public static int ReadLearnersMax(ReadOnlySpan<byte> json) =>
        Read(json, static root => TryGet(root, LearnersMaxName, out JsonElement max) ? max.GetInt32() : 0);

    /// <summary>Reads one object, of which nothing is left over.</summary>
    /// <exception cref="JsonException">It is no JSON, or not of the kinds that <paramref name="read"/> takes it
    /// for.</exception>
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
            // Of another kind, a number out of range, text that is no UTF-8.
            throw new JsonException(fault.Message, fault);
        }
    }

    /// <summary>Null is as good as absent, as in Go.</summary>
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
