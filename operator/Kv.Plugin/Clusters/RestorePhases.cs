using System.Text.Json.Nodes;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>How far a KvRestore is.</summary>
internal static class RestorePhases
{
    public static bool IsAwaitingConfirmation(JsonNode restore) =>
        restore.Text("status.phase") == "AwaitingConfirmation";

    public static bool HasEnded(JsonNode restore) => restore.At("status.endedAt") is not null;
}
