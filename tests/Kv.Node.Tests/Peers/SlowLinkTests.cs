using Kv.Peers;
using Kv.Peers.Outbound;
using Kv.Raft;
using Kv.Testing;

namespace Kv.Node.Tests.Peers;

/// <summary>Tests that a stream's write timeout measures progress.</summary>
public sealed class SlowLinkTests : IAsyncLifetime
{
    private const int PieceBytes = 512 * 1024;

    private static readonly NodeId Other = new(2);
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    private readonly ManualTime _time = new();
    private PeerNode _node = null!;
    private PeerDialer _dialer = null!;

    private StreamSender Sender => _node.Transport.FindSender(Other, StreamKind.Appends)!;

    public async ValueTask InitializeAsync()
    {
        _node = await PeerNode.StartAsync(
            1, options => options with { Time = _time, ReadTimeout = 9 * Tick, WriteTimeout = 5 * Tick });
        _node.AddEtcdPeer(Other);
        _dialer = await PeerDialer.OpenStreamAsync(_node, StreamKind.Appends, Other);
        await PeerNode.UntilAsync(() => Sender.IsAttached, "attached");
    }

    public async ValueTask DisposeAsync()
    {
        _dialer.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task An_entry_may_take_many_write_timeouts_while_it_moves()
    {
        const int Pieces = 40;
        _dialer.Stream.Socket.ReceiveBufferSize = PieceBytes / 4;
        Send(Pieces * PieceBytes);

        byte[] piece = new byte[PieceBytes];
        for (int read = 0; read < Pieces; read++)
        {
            await _dialer.Stream.ReadExactlyAsync(piece).AsTask().WaitAsync(PeerNode.WaitTimeout);
            _time.Advance(Tick);
        }

        Assert.True(Sender.IsAttached);
    }

    /// <summary>The entry fits into the send buffer, so no write blocks, as behind a firewall that drops packets.
    /// </summary>
    [Fact]
    public async Task A_stream_whose_data_is_not_acknowledged_is_closed()
    {
        _dialer.Stream.Socket.ReceiveBufferSize = 1;
        Send(PieceBytes / 2);
        await PeerNode.UntilAsync(() => _node.SentBytes > 0, "written");

        await _time.AdvanceUntilAsync(Tick, () => !Sender.IsAttached, "closed");
    }

    private void Send(int bytes) => _node.Transport.Send(new Message
    {
        Type = MessageType.Append,
        To = Other,
        From = _node.Id,
        Entries = new[] { new Entry(new EntryId(1, 1), EntryType.Normal, new byte[bytes]) },
    });
}
