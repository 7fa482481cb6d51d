using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>How far a KvRestore is.</summary>
internal static class RestorePhases
{
    public static bool IsAwaitingConfirmation(JsonNode restore) =>
        restore.Text(RestoreField.Phase) == nameof(RestorePhase.AwaitingConfirmation);

    public static bool HasEnded(JsonNode restore) => restore.At(RestoreField.EndedAt) is not null;
}
