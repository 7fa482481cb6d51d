using System.Diagnostics;
using Kv.Raft;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>Logs elections, rejected appends and snapshots. Heartbeats and normal appends are not logged.</summary>
internal sealed partial class RaftDebugLog(ILogger log) : IRaftTrace
{
    // The peers with which the last append, in either direction, was rejected.
    private readonly HashSet<NodeId> _mismatched = [];

    public static RaftDebugLog? IfEnabled(ILogger log) => log.IsEnabled(LogLevel.Debug) ? new RaftDebugLog(log) : null;

    public void OnReceived(Message message) => OnMessage(message, message.From, "received");

    public void OnRoleChanged(RaftRole role, ulong term, EntryId lastEntry) =>
        RoleChanged(role, term, lastEntry.Index, lastEntry.Term);

    public void OnDecided(RaftDecision decision, NodeId peer)
    {
        string reason = decision switch
        {
            RaftDecision.ElectionTimedOut => "campaigning: no message from a leader within the election timeout",
            RaftDecision.LeaderRefusesConnections => "campaigning: the leader is silent and refuses connections",
            RaftDecision.QuorumLost => "stepping down: no response from a quorum within the election timeout",
            RaftDecision.YieldedToOtherCandidate => "withdrawing: another member campaigns at the same time",
            RaftDecision.IgnoredVoteRequest => "ignoring the vote request: the leader is still active",
            RaftDecision.AlreadyVoted => "rejecting the candidate: this member has a vote or a leader in this term",
            RaftDecision.CandidateLogIsBehind => "rejecting the candidate: its log is behind this member's",
            RaftDecision.DiskStalled => "transferring leadership: this member's disk is stalled",
            _ => throw new UnreachableException($"Unexpected decision {decision}."),
        };
        Decided(reason, peer);
    }

    public void OnOutput(Output output)
    {
        if (output.SoftState is { Role: RaftRole.Follower } state && state.Leader != NodeId.None)
            Following(state.Leader);
        if (output.Snapshot is { } snapshot)
            Installing(snapshot.Id.Index, snapshot.Id.Term);
        foreach (Message message in output.Messages.Concat(output.MessagesAfterPersist))
            OnMessage(message, message.To, "sending");
    }

    [LoggerMessage(LogLevel.Debug, "raft: installed snapshot")]
    public partial void OnSnapshotInstalled(ulong index);

    private void OnMessage(Message message, NodeId peer, string direction)
    {
        switch (message.Type)
        {
            case MessageType.Vote or MessageType.PreVote:
                VoteRequest(direction, peer, message.Type, message.Term, message.Index, message.LogTerm);
                break;
            case MessageType.VoteResponse or MessageType.PreVoteResponse:
                VoteResponse(direction, peer, message.Type, message.Term, granted: !message.Reject);
                break;
            case MessageType.AppendResponse when message.Reject:
                _mismatched.Add(peer);
                AppendRejected(direction, peer, message.Term, message.Index, message.RejectHint, message.LogTerm);
                break;
            case MessageType.AppendResponse when message.Index > 0 && _mismatched.Remove(peer):
                AppendAccepted(direction, peer, message.Term, message.Index);
                break;
            case MessageType.Snapshot when message.Snapshot is { } snapshot:
                _mismatched.Add(peer);
                SnapshotNeeded(direction, peer, message.Term, snapshot.Id.Index);
                break;
            case MessageType.TimeoutNow:
                Transfer(direction, peer, message.Term);
                break;
        }
    }

    [LoggerMessage(LogLevel.Debug, "raft: role changed")]
    private partial void RoleChanged(RaftRole role, ulong term, ulong lastIndex, ulong lastTerm);

    [LoggerMessage(LogLevel.Debug, "raft: following a leader")]
    private partial void Following(NodeId leaderId);

    [LoggerMessage(LogLevel.Debug, "raft: decision")]
    private partial void Decided(string reason, NodeId remotePeerId);

    [LoggerMessage(LogLevel.Debug, "raft: vote request")]
    private partial void VoteRequest(
        string direction, NodeId remotePeerId, MessageType type, ulong term, ulong lastIndex, ulong lastTerm);

    [LoggerMessage(LogLevel.Debug, "raft: vote response")]
    private partial void VoteResponse(
        string direction, NodeId remotePeerId, MessageType type, ulong term, bool granted);

    [LoggerMessage(LogLevel.Debug, "raft: leadership transfer")]
    private partial void Transfer(string direction, NodeId remotePeerId, ulong term);

    [LoggerMessage(LogLevel.Debug, "raft: append rejected; the follower lacks the preceding entry")]
    private partial void AppendRejected(
        string direction, NodeId remotePeerId, ulong term, ulong precedingIndex, ulong hintIndex, ulong hintTerm);

    [LoggerMessage(LogLevel.Debug, "raft: append accepted; the logs match again")]
    private partial void AppendAccepted(string direction, NodeId remotePeerId, ulong term, ulong index);

    [LoggerMessage(LogLevel.Debug, "raft: snapshot needed; the leader has dropped entries that the follower lacks")]
    private partial void SnapshotNeeded(string direction, NodeId remotePeerId, ulong term, ulong index);

    [LoggerMessage(LogLevel.Debug, "raft: installing snapshot")]
    private partial void Installing(ulong index, ulong term);
}
