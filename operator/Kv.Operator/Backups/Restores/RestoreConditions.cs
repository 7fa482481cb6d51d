using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using static Kv.Operator.Api.RestorePhase;

namespace Kv.Operator.Backups.Restores;

/// <summary>Reports a KvRestore's phase to deployment tools. There is no Ready condition: a tool would wait for it
/// while the plan awaits its confirmation, and so hold back the very change that confirms it.</summary>
internal static class RestoreConditions
{
    public static V1Condition[] Of(V1KvRestore restore, DateTime now)
    {
        KvRestoreStatus status = restore.Status;
        bool isAnswered = status.Phase == AwaitingConfirmation && restore.Spec.Confirm is not null;
        return
        [
            Condition("Complete", status.Phase == Done),
            Condition("Reconciling", isAnswered || status.Phase is Pending or Preparing or Switching),
            Condition("Stalled", status.Phase is Refused or Failed or Expired),
        ];

        V1Condition Condition(string type, bool holds) => StatusWriter.Condition(
            status.Conditions,
            type,
            Assessment.Of(holds, $"{status.Phase}", holds ? status.Message ?? "" : ""),
            now,
            restore.Generation());
    }
}
