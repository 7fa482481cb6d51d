using Kv.Operator.Api;

namespace Kv.Operator.Backups.Destinations;

/// <summary>The types of the conditions that tell whether the destinations of a snapshot schedule work.</summary>
internal static class DestinationConditions
{
    public const string BackupReady = ConditionTypes.BackupReady;
    public const string CopyReady = ConditionTypes.CopyReady;
    public const string DestinationReady = ConditionTypes.DestinationReady;
    public const string CopyDestinationReady = ConditionTypes.CopyDestinationReady;
}
