using System.Text.Json;
using System.Text.Json.Nodes;

namespace Kv;

/// <summary>What a member does before it can serve. The operator reads these names, so they must not change.</summary>
public enum StartPhase
{
    Opening,
    Verifying,
    Fetching,

    /// <summary>A repair waits for a peer, or for the disk to read again.</summary>
    Waiting,

    /// <summary>The files are open. The member may still have to find a leader, and to catch up.</summary>
    Started,
}

/// <summary>A member's answer at <see cref="Path"/> on its metrics port.</summary>
/// <param name="Bytes">What it has received, or read from the disk, in this phase.</param>
/// <param name="IsAdvancing">Whether a restart would only make the member repeat its work.</param>
public sealed record StartStatus(StartPhase Phase, long Bytes, bool IsAdvancing)
{
    public const string Path = "/startup";

    /// <summary>Returns null if the text is no such answer. A later release's phase is read as opening.</summary>
    public static StartStatus? Parse(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            JsonElement root = document.RootElement;
            return new StartStatus(
                Enum.TryParse(root.GetProperty("phase").GetString(), out StartPhase phase) ? phase : StartPhase.Opening,
                root.GetProperty("bytes").GetInt64(),
                root.GetProperty("advancing").GetBoolean());
        }
        catch (Exception fault) when (
            fault is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            return null;
        }
    }

    public string ToJson() =>
        new JsonObject { ["phase"] = Phase.ToString(), ["bytes"] = Bytes, ["advancing"] = IsAdvancing }.ToJsonString();
}
