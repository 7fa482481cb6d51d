using Kv.Peers.Wire;
using Kv.Raft;

namespace Kv.Peers;

/// <summary>One of the two streams that peers keep open in each direction. The receiver opens the connection, and the
/// sender writes the response body.</summary>
internal sealed class StreamKind
{
    private readonly Func<MessageStyle, IStreamEncoder> _createEncoder;
    private readonly Func<NodeId, NodeId, IStreamDecoder> _createDecoder;

    private StreamKind(
        string name,
        (PeerLinks Incoming, PeerLinks Outgoing) links,
        Func<MessageStyle, IStreamEncoder> createEncoder,
        Func<NodeId, NodeId, IStreamDecoder> createDecoder)
    {
        Name = name;
        (Incoming, Outgoing) = links;
        _createEncoder = createEncoder;
        _createDecoder = createDecoder;
    }

    /// <summary>The stream of log entries. It is separate so that entries and other messages, such as heartbeats, do
    /// not delay each other.</summary>
    public static StreamKind Appends { get; } = new(
        "msgapp",
        (PeerLinks.AppendsIn, PeerLinks.AppendsOut),
        style => new MsgAppEncoder(style),
        (local, remote) => new MsgAppDecoder(local, remote));

    /// <summary>The stream of all other messages.</summary>
    public static StreamKind Messages { get; } = new(
        "message",
        (PeerLinks.MessagesIn, PeerLinks.MessagesOut),
        style => new MessageStreamEncoder(style),
        (_, _) => new MessageStreamDecoder());

    /// <summary>The stream's name in the request path.</summary>
    public string Name { get; }

    /// <summary>The link on which the peer writes to us.</summary>
    public PeerLinks Incoming { get; }

    /// <summary>The link on which we write to the peer.</summary>
    public PeerLinks Outgoing { get; }

    public static StreamKind? Find(string name) =>
        name == Appends.Name ? Appends : name == Messages.Name ? Messages : null;

    public IStreamEncoder CreateEncoder(MessageStyle style) => _createEncoder(style);

    public IStreamDecoder CreateDecoder(NodeId local, NodeId remote) => _createDecoder(local, remote);
}
