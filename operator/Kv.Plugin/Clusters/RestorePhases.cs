using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Reads from a KvRestore's status how far the restore has got.</summary>
internal static class RestorePhases
{
    public static bool IsAwaitingConfirmation(JsonNode restore) =>
        restore.Text(RestoreField.Phase) == nameof(RestorePhase.AwaitingConfirmation);

    public static bool HasEnded(JsonNode restore) => restore.At(RestoreField.EndedAt) is not null;
}
