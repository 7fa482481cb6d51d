namespace Kv.Operator.Clusters.Model;

/// <summary>Why the operator is blocked until a user intervenes or conditions change. Each value is a condition reason
/// and is documented in docs/troubleshooting.md.</summary>
public enum BlockReason
{
    InvalidSpec,
    ForeignObject,
    CertManagerMissing,
    NotAllowed,
    AccessDenied,
    UnexpectedMembers,
    DataLost,
    QuorumLost,
    QuorumAtRisk,
    RolloutStalled,
    StoreFull,
    Corrupt,
    RestoreFailed,
    RecoveryFailed,
    UnsupportedVersion,
    UnexpectedVersion,
    MembersChanged,
    UpgradeSnapshotFailed,
    EtcdUnreachable,
    EtcdUntrusted,
    EtcdUnsupported,
    EtcdIsAnother,
    EtcdMismatch,
    ResumeUncertain,
    EarlierLife,
    BackupsUnreadable,
    TlsChangeRefused,
    HibernationBlocked,
    Sealed,
    Replaced,
}
