using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using static Kv.Operator.Api.RestorePhase;

namespace Kv.Operator.Backups.Restores;

/// <summary>Builds the conditions that report a KvRestore's phase to deployment tools. There is no Ready condition,
/// because a tool would wait for Ready while the plan awaits its confirmation, and so would hold back the very change
/// that confirms the plan.</summary>
internal static class RestoreConditions
{
    /// <summary>Derives the conditions Complete, Reconciling and Stalled from a KvRestore's phase, for deployment tools
    /// that wait for the restore.</summary>
    public static V1Condition[] Of(V1KvRestore restore, DateTime now)
    {
        KvRestoreStatus status = restore.Status;
        bool isAnswered = status.Phase == AwaitingConfirmation && restore.Spec.Confirm is not null;
        bool isInProgress = isAnswered || status.Phase is Pending or Preparing or Switching;
        bool isStalled = status.Phase is Refused or Failed or Expired;
        return
        [
            Condition("Complete", status.Phase == Done),
            Condition("Reconciling", isInProgress),
            Condition("Stalled", isStalled),
        ];

        V1Condition Condition(string type, bool holds) => StatusWriter.Condition(
            status.Conditions,
            type,
            Assessment.Of(holds, $"{status.Phase}", holds ? status.Message ?? "" : ""),
            now,
            restore.Generation());
    }
}
