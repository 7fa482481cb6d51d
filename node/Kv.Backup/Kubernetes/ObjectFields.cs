using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Kv.Wire;

namespace Kv.Backup;

/// <summary>Reads a Kubernetes object, or a part of one, as an API server stores it: as protobuf or as JSON. So each
/// field is named by both its number and its name.</summary>
internal readonly struct ObjectFields
{
    /// <summary>Allows as many levels as Go does.</summary>
    public static readonly JsonDocumentOptions Deep = new() { MaxDepth = 10_000 };

    private static readonly Dictionary<int, string> Intent = new()
    {
        [5] = "uid",
        [9] = "deletionTimestamp",
        [11] = "labels",
        [12] = "annotations",
        [13] = "ownerReferences",
        [14] = "finalizers",
    };

    private readonly ReadOnlyMemory<byte> _protobuf;
    private readonly JsonElement? _json;

    private ObjectFields(ReadOnlyMemory<byte> protobuf, JsonElement? json) => (_protobuf, _json) = (protobuf, json);

    public ObjectFields Metadata => Part(1, "metadata");

    public ObjectFields Spec => Part(2, "spec");

    public ObjectFields Status => Part(3, "status");

    public string Uid => Metadata.Text(5, "uid");

    public bool IsBeingDeleted => Metadata.Has(9, "deletionTimestamp");

    public OwnerReference[] Owners =>
    [
        .. Metadata.All(13, "ownerReferences")
            .Select(each => new OwnerReference(each.Text(1, "kind"), each.Text(3, "name"), each.Text(4, "uid"))),
    ];

    /// <summary>The value of a field that is a string.</summary>
    public string Value => _json?.ToString() ?? Encoding.UTF8.GetString(_protobuf.Span);

    /// <summary>The encoded part; empty if the object is stored as JSON.</summary>
    public ReadOnlyMemory<byte> Protobuf => _protobuf;

    /// <summary>The start of the annotation in which a Deployment's controller counts its rollouts.</summary>
    private static ReadOnlySpan<byte> RevisionEntry => "\n\u0021deployment.kubernetes.io/revision"u8;

    /// <summary>Returns null if the value is encrypted, or in another format.</summary>
    public static ObjectFields? Of(ByteString value)
    {
        // The prefix is followed by an envelope, whose second field is the object.
        if (value.Span.StartsWith("k8s\0"u8))
            return EnvelopeOf(value).Part(2, "raw");
        try
        {
            return value.Span.StartsWith("{"u8)
                ? new ObjectFields(default, JsonElement.Parse(value.Span, Deep))
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public static ObjectFields EnvelopeOf(ByteString value) => new(value.Memory[4..], json: null);

    /// <summary>Whether an API server has written a value, perhaps encrypted.</summary>
    public static bool IsObject(ByteString value) =>
        value.Span.StartsWith("k8s\0"u8) || value.Span.StartsWith("k8s:enc:"u8) || Of(value) is { Uid: not "" };

    /// <summary>Hashes what users have asked of an object, without what controllers write.</summary>
    /// <param name="hasStatus">Whether the object's status is separate from its content.</param>
    public static UInt128 IntentOf(ByteString value, bool hasStatus)
    {
        if (Of(value) is not { } fields || (fields._json is null && !hasStatus))
            return BitConverter.ToUInt128(SHA256.HashData(value.Span));
        IEnumerable<ObjectFields> content = fields._json is { } json
            ? json.EnumerateObject().Where(each => each.Name != "metadata" && !(hasStatus && each.Name == "status"))
                .SelectMany(each => new ObjectFields[]
                {
                    new(Encoding.UTF8.GetBytes(each.Name), json: null), new(default, each.Value),
                })
            : [fields.Spec];
        IEnumerable<ObjectFields> metadata = Intent.SelectMany(each => fields.Metadata.All(each.Key, each.Value))
            .Where(each => !each._protobuf.Span.StartsWith(RevisionEntry));
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (ObjectFields part in content.Concat(metadata))
            hash.AppendData(part._json is { } raw ? Reencode(raw) : part._protobuf.Span);
        return BitConverter.ToUInt128(hash.GetCurrentHash());
    }

    public bool HasLabel(string key) =>
        Metadata.All(11, "labels").Exists(each => each._json is null ? each.Text(1, "") == key : each.Has(0, key));

    /// <summary>Returns an empty part if the field is missing.</summary>
    public ObjectFields Part(int number, string name) => All(number, name).FirstOrDefault();

    public string Text(int number, string name) => Part(number, name).Value;

    /// <summary>Returns each item of a list, or else the field's only value, if it has one.</summary>
    public List<ObjectFields> All(int number, string name)
    {
        List<ObjectFields> found = [];
        for (var reader = new ProtoReader(_protobuf.Span); reader.MoveNext();)
        {
            if (reader.Field == number)
                found.Add(new ObjectFields(reader.Slice(_protobuf), json: null));
        }

        return Property(name) switch
        {
            null or { ValueKind: JsonValueKind.Null } => found,
            { ValueKind: JsonValueKind.Array } list =>
                [.. list.EnumerateArray().Select(each => new ObjectFields(default, each))],
            var single => [new ObjectFields(default, single)],
        };
    }

    public bool Has(int number, string name)
    {
        for (var reader = new ProtoReader(_protobuf.Span); reader.MoveNext();)
        {
            if (reader.Field == number)
                return true;
        }

        return Property(name) is { ValueKind: not JsonValueKind.Null };
    }

    public long Number(int number, string name)
    {
        long last = 0;
        for (var reader = new ProtoReader(_protobuf.Span); reader.MoveNext();)
        {
            if (reader.Field == number)
                last = reader.Int64();
        }

        return Property(name) is { ValueKind: JsonValueKind.Number } json && json.TryGetInt64(out long value)
            ? value
            : last;
    }

    // An API server and an undo escape different characters.
    private static ReadOnlySpan<byte> Reencode(JsonElement json)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes, new() { MaxDepth = Deep.MaxDepth }))
            json.WriteTo(writer);
        return bytes.WrittenSpan;
    }

    private JsonElement? Property(string name) =>
        _json is { ValueKind: JsonValueKind.Object } json && json.TryGetProperty(name, out JsonElement value)
            ? value
            : null;
}
