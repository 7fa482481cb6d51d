namespace Kv.Operator.Backups.Destinations;

/// <summary>The types of the conditions that tell whether the destinations of a snapshot schedule work.</summary>
internal static class DestinationConditions
{
    public const string BackupReady = nameof(BackupReady);
    public const string CopyReady = nameof(CopyReady);
    public const string DestinationReady = nameof(DestinationReady);
    public const string CopyDestinationReady = nameof(CopyDestinationReady);
}
