namespace Kv.Operator.Clusters.Model;

/// <summary>The reasons of the Ready and Progressing conditions. Users alert on these names, so do not change them.
/// </summary>
public enum ProgressReason
{
    Deleting,
    Paused,
    InvalidSpec,
    Forming,
    Recalling,
    ForeignObject,
    Recovering,
    DataLost,
    Repairing,
    QuorumLost,
    Joining,
    MakingRoom,
    Removing,
    Scaling,
    Rolling,
    Finalizing,
    GrowingVolumes,
    TakingSnapshot,
    Defragmenting,
    SwitchingAuthentication,
    SwitchingTls,
    Hibernating,
    Hibernated,
    Waking,
    Standby,
    AllAsWanted,
}
