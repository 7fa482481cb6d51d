namespace Kv.Operator.Api;

/// <summary>The reasons of a KvCluster's conditions and problems that other programs, such as the kubectl plugin, act
/// on. Users alert on these names, so they must never change. A reader must expect further reasons, because this list
/// is not complete and a later operator may add to it.</summary>
public static class Reasons
{
    // The spec is wrong, or Kubernetes refuses what the spec asks for.
    public const string InvalidSpec = nameof(InvalidSpec);
    public const string ForeignObject = nameof(ForeignObject);
    public const string ResumeUncertain = nameof(ResumeUncertain);
    public const string EarlierLife = nameof(EarlierLife);
    public const string BackupsUnreadable = nameof(BackupsUnreadable);
    public const string CertManagerMissing = nameof(CertManagerMissing);
    public const string AccessDenied = nameof(AccessDenied);
    public const string NotAllowed = nameof(NotAllowed);

    // A member or the quorum has a problem.
    public const string MemberDown = nameof(MemberDown);
    public const string MemberReplacing = nameof(MemberReplacing);
    public const string PodNotStarting = nameof(PodNotStarting);
    public const string PodUnschedulable = nameof(PodUnschedulable);
    public const string PodImageMissing = nameof(PodImageMissing);
    public const string PodCrashing = nameof(PodCrashing);
    public const string PodOutOfMemory = nameof(PodOutOfMemory);
    public const string PodInitFailing = nameof(PodInitFailing);
    public const string SidecarFailing = nameof(SidecarFailing);
    public const string QuorumAtRisk = nameof(QuorumAtRisk);
    public const string QuorumLost = nameof(QuorumLost);
    public const string Corrupt = nameof(Corrupt);
    public const string UnexpectedMembers = nameof(UnexpectedMembers);
    public const string TooFewMembers = nameof(TooFewMembers);
    public const string SharedNode = nameof(SharedNode);
    public const string SharedZone = nameof(SharedZone);

    // The storage, a restore or a recovery has a problem.
    public const string StoreFull = nameof(StoreFull);
    public const string LowSpace = nameof(LowSpace);
    public const string LowMemory = nameof(LowMemory);
    public const string CannotGrow = nameof(CannotGrow);
    public const string CannotShrink = nameof(CannotShrink);
    public const string VolumeLost = nameof(VolumeLost);
    public const string DataLost = nameof(DataLost);
    public const string RestoreFailed = nameof(RestoreFailed);
    public const string RecoveryFailed = nameof(RecoveryFailed);

    // A rollout or another planned change cannot go on.
    public const string RolloutStalled = nameof(RolloutStalled);
    public const string UnsupportedVersion = nameof(UnsupportedVersion);
    public const string UnexpectedVersion = nameof(UnexpectedVersion);
    public const string UpgradeSnapshotFailed = nameof(UpgradeSnapshotFailed);
    public const string TlsChangeRefused = nameof(TlsChangeRefused);
    public const string HibernationBlocked = nameof(HibernationBlocked);
    public const string MembersChanged = nameof(MembersChanged);

    // A change of TLS is under way, which can wait for clients for a long time.
    public const string SwitchingTls = nameof(SwitchingTls);

    // A move from etcd cannot go on.
    public const string EtcdUnreachable = nameof(EtcdUnreachable);
    public const string AdoptionDelayed = nameof(AdoptionDelayed);
    public const string EtcdUntrusted = nameof(EtcdUntrusted);
    public const string EtcdUnsupported = nameof(EtcdUnsupported);
    public const string EtcdMismatch = nameof(EtcdMismatch);
    public const string EtcdIsAnother = nameof(EtcdIsAnother);

    // The snapshots, the archive or a standby have a problem.
    public const string SecretMissing = nameof(SecretMissing);
    public const string SecretIncomplete = nameof(SecretIncomplete);
    public const string ClaimMissing = nameof(ClaimMissing);
    public const string InvalidSchedule = nameof(InvalidSchedule);
    public const string NoneLeft = nameof(NoneLeft);
    public const string IdentityMismatch = nameof(IdentityMismatch);
    public const string IdentityMissing = nameof(IdentityMissing);
    public const string RetentionStalled = nameof(RetentionStalled);
    public const string PodNotRunning = nameof(PodNotRunning);
    public const string Behind = nameof(Behind);
    public const string CatchingUp = nameof(CatchingUp);
    public const string SourceSilent = nameof(SourceSilent);
    public const string SourceRestored = nameof(SourceRestored);
    public const string SourceRebuilt = nameof(SourceRebuilt);
    public const string SourceReplaced = nameof(SourceReplaced);
    public const string OtherCluster = nameof(OtherCluster);
    public const string NoData = nameof(NoData);
    public const string MemberUntried = nameof(MemberUntried);
    public const string ArchiveUntried = nameof(ArchiveUntried);
    public const string MarkUntried = nameof(MarkUntried);
    public const string WithWarnings = nameof(WithWarnings);

    // The cluster has handed over to its standby, or is about to do so.
    public const string Sealed = nameof(Sealed);
    public const string Replaced = nameof(Replaced);

    // These reasons describe a normal state.
    public const string Forming = nameof(Forming);
    public const string Hibernated = nameof(Hibernated);
    public const string Standby = nameof(Standby);
    public const string Starting = nameof(Starting);
    public const string Suspended = nameof(Suspended);
    public const string NoneYet = nameof(NoneYet);
    public const string Archiving = nameof(Archiving);
    public const string AllBound = nameof(AllBound);
    public const string Growing = nameof(Growing);
    public const string Importing = nameof(Importing);
    public const string Prepared = nameof(Prepared);
}
