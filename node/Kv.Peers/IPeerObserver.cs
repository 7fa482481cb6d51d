using Kv.Raft;

namespace Kv.Peers;

/// <summary>Receives peer traffic events for etcd's <c>etcd_network_*</c> metrics. Methods are called often and from
/// any thread, so they should only update counters. The default implementations do nothing.</summary>
public interface IPeerObserver
{
    /// <summary>Updates <c>known_peers</c>.</summary>
    void OnKnown(NodeId peer, bool isKnown)
    {
    }

    /// <summary>A batch of messages was sent. Updates <c>peer_sent_bytes_total</c>.</summary>
    void OnSent(NodeId to, long bytes)
    {
    }

    /// <summary>A message was dropped or could not be sent. Updates <c>peer_sent_failures_total</c>.</summary>
    void OnSendFailed(NodeId to)
    {
    }

    /// <summary>Updates <c>peer_received_bytes_total</c>.</summary>
    void OnReceived(NodeId from, long bytes)
    {
    }

    /// <summary>An incoming message could not be accepted. Updates <c>peer_received_failures_total</c>.</summary>
    void OnReceiveFailed(NodeId from)
    {
    }

    /// <summary>A request with this member ID was refused, because its process is not confirmed as that member.
    /// Updates <c>kv_node_peer_claims_refused_total</c>.</summary>
    void OnProcessRefused(NodeId from)
    {
    }

    /// <summary>Updates <c>active_peers</c> and, on a disconnect, <c>disconnected_peers_total</c>.</summary>
    void OnActive(NodeId peer, bool isActive)
    {
    }

    /// <summary>Updates <c>peer_round_trip_time_seconds</c>. The time is smoothed over recent probes.</summary>
    void OnRoundTrip(NodeId to, TimeSpan time)
    {
    }

    /// <summary>Updates <c>snapshot_send_inflights_total</c>.</summary>
    void OnSnapshotSendBegan(NodeId to)
    {
    }

    /// <summary>Updates <c>snapshot_send_success</c>, <c>_failures</c> and <c>_total_duration_seconds</c>.</summary>
    void OnSnapshotSendEnded(NodeId to, bool isSuccess, TimeSpan took)
    {
    }

    /// <summary>Updates <c>snapshot_receive_inflights_total</c>.</summary>
    void OnSnapshotReceiveBegan(NodeId from)
    {
    }

    /// <summary>Updates <c>snapshot_receive_success</c>, <c>_failures</c> and <c>_total_duration_seconds</c>.
    /// </summary>
    void OnSnapshotReceiveEnded(NodeId from, bool isSuccess, TimeSpan took)
    {
    }
}

/// <summary>An observer that ignores all events.</summary>
public sealed class NoPeerObserver : IPeerObserver;
