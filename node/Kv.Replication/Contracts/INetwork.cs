using Kv.Raft;

namespace Kv.Replication;

/// <summary>Sends messages to other members. Sending never blocks or throws: an undeliverable message is dropped and
/// counted, and Raft retries. Known losses are reported with <see cref="ReplicaEvent.Unreachable"/>.</summary>
public interface INetwork
{
    /// <summary>Sends any message except <see cref="MessageType.Snapshot"/>. Called on the Raft thread.</summary>
    void Send(Message message);

    /// <summary>Sends a snapshot in the background and then disposes it. Reports success or failure exactly once with
    /// <see cref="ReplicaEvent.SnapshotSent"/>. Thread-safe.</summary>
    void SendSnapshot(OutgoingSnapshot snapshot);

    /// <summary>Whether the member has been connected continuously for at least the given time. Thread-safe.</summary>
    bool IsConnected(NodeId member, TimeSpan since);
}

/// <summary>The network of a member that has no peers.</summary>
public sealed class NoNetwork : INetwork
{
    public void Send(Message message)
    {
        // There are no peers to send to.
    }

    public void SendSnapshot(OutgoingSnapshot snapshot) => snapshot.Dispose();

    public bool IsConnected(NodeId member, TimeSpan since) => false;
}
