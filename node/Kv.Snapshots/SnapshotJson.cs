using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Snapshots;

/// <summary>Source-generated JSON serialization for results. The native AOT build cannot use reflection.
/// </summary>
[JsonSerializable(typeof(TakenSnapshot))]
[JsonSerializable(typeof(LatestSnapshot))]
[JsonSerializable(typeof(SnapshotError))]
internal sealed partial class SnapshotJson : JsonSerializerContext
{
    /// <summary>Options for command output, which must also be readable by people.</summary>
    public static readonly SnapshotJson Answers = new(new JsonSerializerOptions
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });
}
