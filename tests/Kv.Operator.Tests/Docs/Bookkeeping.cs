namespace Kv.Operator.Tests.Docs;

/// <summary>The status fields in which the operator remembers its own work. The API reference lists them apart, so
/// that a reader need not learn them.</summary>
internal static class Bookkeeping
{
    /// <summary>Paths below the status, by kind. A path includes its nested fields.</summary>
    public static IReadOnlyDictionary<string, string[]> Fields { get; } = new Dictionary<string, string[]>
    {
        ["KvCluster"] =
        [
            "archive.destination", "archive.dryRun", "archive.reportedSettings", "archive.trialJob",
            "archive.trialSettings", "auth.authority", "auth.managed", "compactedRevision", "failedRollout.confirmed",
            "failedRollout.showsInCheck", "failedRollout.template", "lastRecovery.restoreUid", "lastRecovery.restored",
            "members[].failingSince", "members[].rolledTo", "members[].seed", "members[].served", "membersBeforeRoll",
            "moveFailedAt", "nextMember", "observedUid", "operation.member", "recoverRequest", "recovery.firstMember",
            "recovery.restoreUid", "recovery.seal", "replacingSince", "seal.calledOff", "selector", "setAside",
            "settings", "snapshots.accessChecked", "snapshots.accessReported", "snapshots.checkedDestination",
            "snapshots.destinationCheckedAt", "snapshots.importedFrom", "snapshots.importedUpTo",
            "snapshots.lastRestoreRun", "snapshots.lastRunSettings", "snapshots.restoredAt", "snapshots.retries",
            "snapshots.schedule", "snapshots.since", "snapshots.timeZone", "snapshots.unscheduledRuns",
            "standby.restoreUid", "standby.users", "tls.settings",
        ],
        ["KvSnapshot"] = ["accessHash"],
        ["KvRestore"] = ["basis", "observedUid"],
    };

    public static bool Includes(string kind, string path) => Fields.GetValueOrDefault(kind, [])
        .Any(field => $"{path}.".StartsWith($"status.{field}.", StringComparison.Ordinal));
}
