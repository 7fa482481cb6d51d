using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Kv.Interop.Tests.Wire;

/// <summary>One recorded HTTP request and its response; see the README in <c>tests/fixtures/wire</c>.</summary>
public sealed record RecordedExchange(JsonObject Fields)
{
    public int Number => (int)Fields["n"]!;

    public string Path => (string)Fields["path"]!;

    public string Method => (string?)Fields["method"] ?? "POST";

    public string Note => (string?)Fields["note"] ?? "";

    public string? Token => (string?)Fields["token"];

    public int? Status => (int?)Fields["status"];

    public string? ContentType => (string?)Fields["content_type"];

    public JsonNode? Response => Fields["response"];

    /// <summary>The API error in the response, if any.</summary>
    public (int Code, string Message)? Error
    {
        get
        {
            JsonNode? error = (Response as JsonObject)?["error"] ?? Response;
            return error is JsonObject fields && fields["code"] is JsonNode code
                ? ((int)code, (string?)fields["message"] ?? "")
                : null;
        }
    }

    /// <summary>The values to capture from the response: each placeholder's name and JSON path.</summary>
    public IEnumerable<(string Name, string Place)> Captures =>
        (Fields["capture"] as JsonObject ?? []).Select(capture => (capture.Key, (string)capture.Value!));

    public bool ServerDied => (bool?)Fields["server_died"] ?? false;

    /// <summary>The verbatim request body; null unless it was recorded as a string.</summary>
    public string? Raw => (Fields["raw"] as JsonValue)?.GetValue<string>();

    public JsonNode? Request => Fields["request"] ?? Fields["raw"];

    /// <summary>Reads the 3.7.1 recording, optionally overlaid with another version's responses. The default is
    /// to take from 3.6 the leases of a keys-only range, which 3.7 lost.</summary>
    public static IReadOnlyList<RecordedExchange> ReadAll(string? overlay = null)
    {
        var other = Read(overlay ?? "api-diff-3.6.13.jsonl")
            .Where(line => overlay is not null || line.Note == "keys_only and lease")
            .ToDictionary(line => line.Number);
        return [.. Read("api-3.7.1.jsonl").Select(line => other.GetValueOrDefault(line.Number, line).Completed(line))];
    }

    public static IEnumerable<RecordedExchange> Read(string file) =>
        File.ReadLines(System.IO.Path.Combine(Folder(), "../../fixtures/wire", file))
            .Select(line => new RecordedExchange((JsonObject)JsonNode.Parse(line)!));

    public override string ToString() =>
        $"{Number}: {Method} {Path} {Request?.ToJsonString(Plain)} {(Note.Length > 0 ? $"({Note})" : "")}";

    private static readonly JsonSerializerOptions Plain = new() { WriteIndented = false };

    // An overlay has only the response, so copy the request from the base recording.
    private RecordedExchange Completed(RecordedExchange original)
    {
        foreach ((string name, JsonNode? value) in original.Fields)
        {
            if (name is not ("response" or "status" or "content_type") && !Fields.ContainsKey(name))
                Fields[name] = value?.DeepClone();
        }

        return this;
    }

    private static string Folder([CallerFilePath] string path = "") => System.IO.Path.GetDirectoryName(path)!;
}
