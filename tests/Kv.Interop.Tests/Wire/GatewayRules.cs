using System.Text.Json.Nodes;

namespace Kv.Interop.Tests.Wire;

/// <summary>The allowed differences between a gateway response and the recording.</summary>
/// <param name="isOurs">Whether the server is kv-node.</param>
public sealed class GatewayRules(bool isOurs)
{
    private const string HeldVersion = "3.5";

    /// <summary>Whether the cluster version stays at 3.5 to allow a rollback to etcd 3.5.</summary>
    public bool IsVersionHeld => isOurs;

    /// <summary>Converts the recorded response to the expected one.</summary>
    public JsonNode? Expected(RecordedExchange line, JsonNode? recorded)
    {
        JsonNode? expected = WithoutWords(line, recorded?.DeepClone());
        if (!isOurs || expected is not JsonObject fields || line.Status != 200)
            return expected;
        if (line.Path == "/v3/maintenance/status")
            fields.Remove("storageVersion");
        if (line.Path == "/v3/maintenance/downgrade")
            fields["version"] = HeldVersion;
        return expected;
    }

    /// <summary>Removes what kv-node adds to etcd's error if it holds the cluster version.</summary>
    public static string WithoutAdvice(string error) => error.Split(": no downgrade is needed")[0];

    /// <summary>Strips the parts of the actual response that are not compared.</summary>
    public JsonNode? Found(RecordedExchange line, JsonNode? found)
    {
        JsonNode? answer = WithoutWords(line, found?.DeepClone());
        if (line.Path == "/v3/maintenance/downgrade" && answer?["message"] is { } message)
            answer["message"] = WithoutAdvice((string)message!);

        // etcd 3.5 repeats the message in an "error" field, which the recording lacks.
        if (!isOurs && answer is JsonObject fields && fields.ContainsKey("message"))
            fields.Remove("error");

        // A stream's error keeps the fields of earlier etcd releases.
        if (isOurs && (answer as JsonObject)?["error"] is JsonObject error)
            Array.ForEach(["grpc_code", "http_code", "http_status"], name => error.Remove(name));
        return answer;
    }

    // Positions in parse errors depend on the body's formatting, which the recording does not always preserve.
    private JsonNode? WithoutWords(RecordedExchange line, JsonNode? answer)
    {
        if (answer is not JsonObject fields || (string?)(fields["message"] as JsonValue) is not { } message)
            return answer;
        bool isWritten = isOurs && line.Raw is not null;
        if (message.StartsWith("proto:", StringComparison.Ordinal) && !isWritten)
            fields["message"] = "proto: ...";
        return answer;
    }
}
