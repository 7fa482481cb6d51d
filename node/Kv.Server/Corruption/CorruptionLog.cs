using Kv.Replication;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Corruption;

/// <summary>Log messages of the corruption checks. Where etcd has the message, its text and fields match.</summary>
internal static partial class CorruptionLog
{
    [LoggerMessage(LogLevel.Information, "starting initial corruption check")]
    public static partial void StartingInitialCheck(ILogger log, string localMemberId, TimeSpan timeout);

    [LoggerMessage(LogLevel.Information, "initial corruption checking passed; no corruption")]
    public static partial void PassedInitialCheck(ILogger log, string localMemberId);

    [LoggerMessage(LogLevel.Error, "checkInitialHashKV failed")]
    public static partial void FailedInitialCheck(ILogger log, string error);

    [LoggerMessage(LogLevel.Warning, "found different hash values from remote peer")]
    public static partial void OtherHash(
        ILogger log,
        string localMemberId,
        long localMemberRevision,
        long localMemberCompactRevision,
        uint localMemberHash,
        string remotePeerId,
        IEnumerable<string> remotePeerEndpoints,
        uint remotePeerHash);

    [LoggerMessage(LogLevel.Warning, "found different compact revision values from remote peer")]
    public static partial void OtherCompaction(
        ILogger log,
        string localMemberId,
        long localMemberRevision,
        long localMemberCompactRevision,
        string remotePeerId,
        IEnumerable<string> remotePeerEndpoints,
        long remotePeerCompactRevision);

    [LoggerMessage(LogLevel.Warning, "cannot fetch hash from slow remote peer")]
    public static partial void SlowPeer(
        ILogger log,
        string localMemberId,
        long localMemberRevision,
        long localMemberCompactRevision,
        uint localMemberHash,
        string remotePeerId,
        IEnumerable<string> remotePeerEndpoints);

    [LoggerMessage(LogLevel.Warning, "cannot fetch hash from remote peer; local member is behind")]
    public static partial void LocalIsBehind(
        ILogger log,
        string localMemberId,
        long localMemberRevision,
        long localMemberCompactRevision,
        uint localMemberHash,
        string remotePeerId,
        IEnumerable<string> remotePeerEndpoints);

    [LoggerMessage(LogLevel.Warning, "failed hash kv request")]
    public static partial void FailedHashRequest(
        ILogger log, string localMemberId, long requestedRevision, string remotePeerEndpoint, string error);

    [LoggerMessage(LogLevel.Information, "starting compact hash check")]
    public static partial void StartingCompactionCheck(ILogger log, string localMemberId);

    [LoggerMessage(LogLevel.Information, "finished compaction hash check")]
    public static partial void FinishedCompactionCheck(ILogger log, int numberOfHashesChecked);

    [LoggerMessage(LogLevel.Information, "successfully checked hash on whole cluster")]
    public static partial void CheckedWholeCluster(
        ILogger log, int numberOfPeersChecked, long revision, long compactRevision);

    [LoggerMessage(
        LogLevel.Warning, "skipped revision in compaction hash check; was not able to check all peers")]
    public static partial void SkippedRevision(
        ILogger log, int numberOfPeersChecked, int numberOfPeers, long revision, long compactRevision);

    [LoggerMessage(LogLevel.Warning, "Skipped peer's hash")]
    public static partial void SkippedPeer(
        ILogger log, int numberOfPeers, string leaderId, string peerId, string reason);

    [LoggerMessage(
        LogLevel.Error,
        "Detected compaction hash mismatch but cannot identify the corrupted members, so intentionally set the "
        + "memberID as 0")]
    public static partial void NobodyKnowsWho(
        ILogger log, string leaderId, long leaderRevision, long leaderCompactRevision, uint leaderHash);

    [LoggerMessage(LogLevel.Error, "Detected compaction hash mismatch")]
    public static partial void OtherCompactionHash(
        ILogger log,
        string leaderId,
        long leaderRevision,
        long leaderCompactRevision,
        uint leaderHash,
        uint peerHash,
        string peerIds,
        bool quorumExist);

    [LoggerMessage(LogLevel.Information, "finished peer corruption check")]
    public static partial void FinishedPeerCheck(ILogger log, int numberOfPeersChecked);

    [LoggerMessage(LogLevel.Warning, "failed to raise the CORRUPT alarm")]
    public static partial void FailedAlarm(ILogger log, string memberId, string error);

    [LoggerMessage(LogLevel.Warning, "found hash mismatch")]
    public static partial void HashesDiffer(ILogger log, long revision, long compactRevision, string hashes);

    [LoggerMessage(
        LogLevel.Error,
        "the members' data differs, and no majority shows which is right; bring back any member that is down, or "
        + "compare the keys and remove the member that is wrong, then run 'etcdctl alarm disarm'")]
    public static partial void NeedsPerson(ILogger log, long revision, string hashes);

    [LoggerMessage(
        LogLevel.Error,
        "a member's data differs from the majority's, and it does not repair itself; remove it, then run 'etcdctl "
        + "alarm disarm'")]
    public static partial void NeedsRemoval(ILogger log, string memberId);

    [LoggerMessage(LogLevel.Warning, "the members differ at one applied index")]
    public static partial void StatesDiffer(ILogger log, string compared, string hashes);

    [LoggerMessage(LogLevel.Warning, "checked the database file in place")]
    public static partial void Verified(ILogger log, FileCondition result);

    [LoggerMessage(LogLevel.Warning, "the file has passed its checks, and needs no repair; check the disk")]
    public static partial void Cleared(ILogger log);

    [LoggerMessage(LogLevel.Warning, "deleted the file of an earlier repair to make room")]
    public static partial void DeletedDamaged(ILogger log, string path);

    [LoggerMessage(LogLevel.Error, "the database is damaged; this member stops serving and restarts to repair it")]
    public static partial void DamagedDatabase(ILogger log, string finding);

    [LoggerMessage(LogLevel.Error, "this member has lost entries; it stops serving and restarts to fetch them")]
    public static partial void LostEntries(ILogger log, string finding);

    [LoggerMessage(LogLevel.Error, "this member has writes that its cluster lacks; it stops serving and keeps them")]
    public static partial void OtherHistory(ILogger log, string finding);

    [LoggerMessage(LogLevel.Warning, "repairing the WAL; this member does not vote meanwhile")]
    public static partial void StartingLogRepair(ILogger log, string finding);

    [LoggerMessage(LogLevel.Warning, "replaced the damaged WAL; no entry or vote was lost")]
    public static partial void KeptRestOfLog(ILogger log, string finding);

    [LoggerMessage(
        LogLevel.Error,
        "this member may have lost entries, so it waits for a quorum of the others; start them. If they cannot "
        + "return, stop this member and run the command on its directory, which may lose writes")]
    public static partial void AwaitingQuorum(ILogger log, string command);

    [LoggerMessage(LogLevel.Error, "a file is damaged; this member still runs, but may not start again")]
    public static partial void DamagedFile(ILogger log, string finding, string remedy);

    [LoggerMessage(LogLevel.Warning, "failed to read the files back from the disk")]
    public static partial void SkippedScrub(ILogger log, string error);

    [LoggerMessage(LogLevel.Warning, "failed to record the damage or to transfer leadership")]
    public static partial void FailedToPrepareRepair(ILogger log, string error);

    [LoggerMessage(LogLevel.Warning, "repairing the database")]
    public static partial void StartingRepair(ILogger log, string finding, TimeSpan delay);

    [LoggerMessage(LogLevel.Warning, "failed to fetch a database from a peer; will retry")]
    public static partial void FailedToFetch(ILogger log, string remotePeerEndpoint, string error);

    [LoggerMessage(
        LogLevel.Error,
        "no peer has sent a sound database yet; start a healthy member, or, if all are damaged, restore the cluster "
        + "from the archive or from a snapshot, or stop one member and run 'kv-node data accept' on its directory")]
    public static partial void StillWaiting(ILogger log);

    [LoggerMessage(LogLevel.Warning, "repaired the database")]
    public static partial void Repaired(ILogger log, string source, string setAside);

    [LoggerMessage(LogLevel.Information, "sending the database to a member that repairs itself")]
    public static partial void SendingDatabase(ILogger log, string remotePeerId);
}
