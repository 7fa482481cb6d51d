using Kv.Raft;

namespace Kv.Peers;

/// <summary>Filters incoming peer messages before they reach Raft, for both streams and POST requests.</summary>
internal sealed class InboundMessageFilter(IPeerMember member, IPeerObserver observer)
{
    /// <summary>A bit mask of the message types that members exchange. Other types are node-local or from a newer
    /// version, and etcd ignores them too.</summary>
    private static readonly ulong Known = Enum.GetValues<MessageType>()
        .Where(type => type != MessageType.Snapshot)
        .Aggregate(0UL, (bits, type) => bits | (1UL << (int)type));

    /// <summary>Delivers a message to Raft if its sender and recipient are valid. Unknown types are dropped silently,
    /// as Raft would do. So are snapshot messages, which are only useful on the snapshot endpoint, together with their
    /// page file.</summary>
    public Admission Admit(Message message)
    {
        Admission admission = Judge(message);
        bool isKnown = message.Type is >= 0 and < (MessageType)64 && (Known & (1UL << (int)message.Type)) != 0;
        if (admission == Admission.Admitted && isKnown)
            Deliver(message);
        return admission;
    }

    /// <summary>Checks that the message is addressed to this member and that its sender has not been removed.
    /// </summary>
    public Admission Judge(Message message)
    {
        if (member.IsRemoved(message.From))
            return Admission.FromRemoved;
        return message.To == member.Id ? Admission.Admitted : Admission.ForAnother;
    }

    public void Deliver(Message message)
    {
        if (!member.Receive(message))
            observer.OnReceiveFailed(message.From);
    }
}

internal enum Admission
{
    Admitted,

    /// <summary>The sender was removed from the cluster.</summary>
    FromRemoved,

    /// <summary>The message is addressed to another member.</summary>
    ForAnother,
}
