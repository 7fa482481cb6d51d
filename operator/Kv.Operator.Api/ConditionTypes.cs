namespace Kv.Operator.Api;

/// <summary>The types of a KvCluster's conditions. Users alert on these names, so they must never change.</summary>
public static class ConditionTypes
{
    public const string Available = nameof(Available);
    public const string Ready = nameof(Ready);
    public const string Stalled = nameof(Stalled);
    public const string Progressing = nameof(Progressing);
    public const string Degraded = nameof(Degraded);
    public const string FaultTolerant = nameof(FaultTolerant);
    public const string LeaderPreferred = nameof(LeaderPreferred);
    public const string MembersUpdated = nameof(MembersUpdated);
    public const string StorageReady = nameof(StorageReady);
    public const string SpecValid = nameof(SpecValid);
    public const string Paused = nameof(Paused);
    public const string Hibernated = nameof(Hibernated);
    public const string DeletionProtected = nameof(DeletionProtected);
    public const string Open = nameof(Open);
    public const string MemberUnreachable = nameof(MemberUnreachable);
    public const string AuthorityLost = nameof(AuthorityLost);
    public const string Adopted = nameof(Adopted);
    public const string BackupReady = nameof(BackupReady);
    public const string ArchiveReady = nameof(ArchiveReady);
    public const string ArchiveVerified = nameof(ArchiveVerified);
    public const string Following = nameof(Following);
    public const string Promotable = nameof(Promotable);
    public const string SourceNotified = nameof(SourceNotified);
    public const string DestinationReady = nameof(DestinationReady);
    public const string CopyDestinationReady = nameof(CopyDestinationReady);
    public const string CopyReady = nameof(CopyReady);
    public const string SnapshotsImported = nameof(SnapshotsImported);
    public const string ForeignBackups = nameof(ForeignBackups);
}
