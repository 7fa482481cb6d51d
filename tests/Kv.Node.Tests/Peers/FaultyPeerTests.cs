using Kv.Peers;
using Kv.Peers.Wire;
using Kv.Raft;
using Kv.Testing;

namespace Kv.Node.Tests.Peers;

/// <summary>Tests the transport with broken, unresponsive or hostile peers.</summary>
public sealed class FaultyPeerTests
{
    private static readonly NodeId Self = new(1);
    private static readonly NodeId Other = new(2);
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    public static TheoryData<string> Garbage =>
    [
        "00", // a truncated length
        "7FFFFFFFFFFFFFFF", // a length above the limit
        "0000000000000003FFFFFF", // a malformed message
        "02000000000000000A0803", // a truncated full append
        "01FFFFFFFFFFFFFFFF", // a huge entry count
        "0000000010000000", // a length with no data after it
        "FF",
    ];

    /// <summary>The node must close the stream and redial. Each attempt opens two streams.</summary>
    [Theory]
    [MemberData(nameof(Garbage))]
    public async Task Garbage_on_a_stream_causes_a_reconnect(string hex)
    {
        var time = new ManualTime();
        await using PeerNode node = await PeerNode.StartAsync(
            Self.Value, options => options with { Time = time, ReadTimeout = 9 * Tick });
        await using var peer = RawPeer.Streaming(Convert.FromHexString(hex));

        node.Transport.AddPeer(Other, [peer.Url]);

        await time.AdvanceUntilAsync(Tick, () => peer.Streams >= 6, "asked again");
        Assert.False(node.Received.TryRead(out _));
    }

    [Fact]
    public async Task A_stream_that_is_cut_off_gives_the_messages_before_the_cut()
    {
        await using PeerNode node = await PeerNode.StartAsync(Self.Value);
        byte[] whole = WireBytes.EncodeStream(
            StreamKind.Messages, MessageStyle.Etcd36, [Message(commit: 1), Message(commit: 2), Message(commit: 3)]);
        await using var peer = new RawPeer(async (head, connection, cancellationToken) =>
        {
            if (!head.Contains("/message/", StringComparison.Ordinal))
                return;
            await connection.WriteAsync(System.Text.Encoding.ASCII.GetBytes(RawPeer.StreamHead), cancellationToken);
            await connection.WriteAsync(RawPeer.Chunk(whole[..^3]), cancellationToken);
        });

        node.Transport.AddPeer(Other, [peer.Url]);

        // The messages arrive again after the redial. Detecting duplicates is Raft's job.
        foreach (ulong commit in new ulong[] { 1, 2, 1, 2 })
            Assert.Equal(commit, (await node.NextAsync()).Commit);
    }

    [Fact]
    public async Task A_peer_that_falls_silent_is_dialled_again()
    {
        var time = new ManualTime();
        await using PeerNode node = await PeerNode.StartAsync(
            Self.Value, options => options with { Time = time, ReadTimeout = 9 * Tick });
        await using var peer = RawPeer.Streaming([]);
        node.Transport.AddPeer(Other, [peer.Url]);
        await PeerNode.UntilAsync(() => node.Transport.ActiveSince(Other) is not null && peer.Streams == 2, "up");

        time.Advance(TimeSpan.FromSeconds(8));
        Assert.Equal((0, 2), (node.Losses, peer.Streams));

        // Each stream times out separately. If one reconnects before the other times out, the peer never becomes
        // inactive, so count the streams instead.
        await time.AdvanceUntilAsync(Tick, () => peer.Streams >= 4, "reconnected");
    }

    [Theory]
    [InlineData("msgapp", "00")]
    [InlineData("message", "0000000000000014")]
    public async Task An_idle_stream_sends_three_heartbeats_per_read_timeout(string name, string begin)
    {
        var time = new ManualTime();
        await using PeerNode node = await PeerNode.StartAsync(
            Self.Value, options => options with { Time = time, ReadTimeout = 9 * Tick });
        node.AddEtcdPeer(Other);
        StreamKind kind = StreamKind.Find(name)!;
        using PeerDialer dialer = await PeerDialer.OpenStreamAsync(node, kind, Other);
        await PeerNode.UntilAsync(() => node.Transport.FindSender(Other, kind)!.IsAttached, "attached");

        for (int beat = 0; beat < 4; beat++)
        {
            time.Advance(TimeSpan.FromSeconds(3));
            string chunk = Convert.ToHexString(await dialer.ReadChunkAsync());
            Assert.StartsWith(begin, chunk, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Link_heartbeats_keep_the_stream_open_and_do_not_reach_Raft()
    {
        var time = new ManualTime();
        var joined = new TaskCompletionSource();
        PeerTransportOptions Timed(PeerTransportOptions options) =>
            options with { Time = time, ReadTimeout = 9 * Tick, Listening = joined.Task };
        await using PeerNode one = await PeerNode.StartAsync(1, Timed);
        await using PeerNode two = await PeerNode.StartAsync(2, Timed);
        PeerNode.Join(one, two);
        joined.SetResult(); // An earlier dial could fail, and a redial would wait for the clock.
        await PeerNode.UntilConnectedAsync(one, two);

        // Only heartbeats are sent here. Run for three times the read timeout.
        (long One, long Two) before = (one.ReceivedBytes, two.ReceivedBytes);
        long beatBytes = WireBytes.EncodeStream(StreamKind.Messages, MessageStyle.Etcd36, [null]).Length + 1;
        for (int beat = 1; beat <= 9; beat++)
        {
            time.Advance(TimeSpan.FromSeconds(3));
            await PeerNode.UntilAsync(
                () => one.ReceivedBytes - before.One >= beat * beatBytes
                    && two.ReceivedBytes - before.Two >= beat * beatBytes,
                "heartbeats");
        }

        Assert.Equal((0, 0), (one.Losses, two.Losses));
        Assert.False(one.Received.TryRead(out _));
    }

    [Fact]
    public async Task A_new_connection_replaces_the_existing_stream()
    {
        await using PeerNode node = await PeerNode.StartAsync(Self.Value);
        node.AddEtcdPeer(Other);
        using PeerDialer first = await PeerDialer.OpenStreamAsync(node, StreamKind.Messages, Other);
        await PeerNode.UntilAsync(() => node.Transport.FindSender(Other, StreamKind.Messages)!.IsAttached, "attached");
        using PeerDialer second = await PeerDialer.OpenStreamAsync(node, StreamKind.Messages, Other);

        await first.ReadToEndAsync(); // returns when the node closes it
        node.Transport.Send(new Message { Type = MessageType.Heartbeat, To = Other, From = Self, Commit = 9 });

        byte[] chunk = await second.ReadChunkAsync();
        Assert.Equal(9UL, RaftMessageDecoder.TryDecode(chunk[sizeof(ulong)..])!.Commit);
    }

    /// <summary>If the peer has not opened the append stream, appends are sent on the message stream.</summary>
    [Fact]
    public async Task Appends_fall_back_to_the_message_stream()
    {
        await using PeerNode node = await PeerNode.StartAsync(Self.Value);
        node.AddEtcdPeer(Other);
        using PeerDialer dialer = await PeerDialer.OpenStreamAsync(node, StreamKind.Messages, Other);
        await PeerNode.UntilAsync(() => node.Transport.FindSender(Other, StreamKind.Messages)!.IsAttached, "attached");

        node.Transport.Send(new Message { Type = MessageType.Append, To = Other, From = Self, Term = 2, Index = 8 });

        Message got = RaftMessageDecoder.TryDecode((await dialer.ReadChunkAsync())[sizeof(ulong)..])!;
        Assert.Equal((MessageType.Append, 8UL), (got.Type, got.Index));
    }

    [Fact]
    public async Task A_stalled_peer_fills_only_its_own_queue()
    {
        const int Messages = 400;
        var time = new ManualTime();
        await using PeerNode node = await PeerNode.StartAsync(Self.Value, options => options with
        {
            Time = time,
            StreamQueueMax = 16,
            ReadTimeout = 9 * Tick,
            WriteTimeout = 60 * Tick, // so many steps outlast the kernel's delayed ACK on the healthy stream
        });
        await using PeerNode good = await PeerNode.StartAsync(3);
        PeerNode.Join(node, good);
        await time.AdvanceUntilAsync(
            node.Options.RedialInterval, () => node.HasStreamsTo(good.Id) && good.HasStreamsTo(Self), "connected");
        node.AddEtcdPeer(Other);
        using PeerDialer deaf = await PeerDialer.OpenStreamAsync(node, StreamKind.Appends, Other);
        await PeerNode.UntilAsync(() => node.Transport.FindSender(Other, StreamKind.Appends)!.IsAttached, "attached");

        // Send 400 MB to the peer that does not read, interleaved with small messages to the healthy peer.
        byte[] data = new byte[1_000_000];
        for (int at = 0; at < Messages; at++)
        {
            node.Transport.Send(new Message
            {
                Type = MessageType.Append,
                To = Other,
                From = Self,
                Entries = new[] { new Entry(new EntryId(1, 1), EntryType.Normal, data) },
            });
            node.Transport.Send(TransportTests.Heartbeat(node, good, (ulong)at));
            Assert.Equal((ulong)at, (await good.NextAsync()).Commit);
        }

        Assert.InRange(node.Unreachable, Messages - 100, Messages);
        await time.AdvanceUntilAsync(
            Tick, () => !node.Transport.FindSender(Other, StreamKind.Appends)!.IsAttached, "the stuck write times out");
        await deaf.ReadToEndAsync();
        Assert.True(node.HasStreamsTo(good.Id));
    }

    [Fact]
    public async Task The_queue_for_an_unreachable_peer_is_bounded()
    {
        await using PeerNode node = await PeerNode.StartAsync(
            Self.Value, options => options with { PostQueueMax = 8, PostsMax = 2 });
        await using var peer = new RawPeer((_, _, cancellationToken) => RawPeer.FreezeAsync(cancellationToken));
        node.Transport.AddPeer(Other, [peer.Url]);

        for (int at = 0; at < 1000; at++)
            node.Transport.Send(new Message { Type = MessageType.Heartbeat, To = Other, From = Self });

        Assert.InRange(node.Unreachable, 1000 - 8 - 2, 1000);
    }

    [Theory]
    [InlineData("HTTP/1.1 410 Gone", 1)]
    [InlineData("HTTP/1.1 403 Forbidden", 1)] // means "removed" in response to a POST
    [InlineData("HTTP/1.1 404 Not Found", 0)]
    [InlineData("HTTP/1.1 412 Precondition Failed", 0)]
    [InlineData("HTTP/1.1 500 Internal Server Error", 0)]
    public async Task Only_some_answers_say_that_this_member_was_removed(string status, int removals)
    {
        await using PeerNode node = await PeerNode.StartAsync(Self.Value);
        await using var peer = RawPeer.Answering(
            status + "\r\nX-Server-Version: 3.7.1\r\nContent-Length: 2\r\n\r\nx\n");
        node.Transport.AddPeer(Other, [peer.Url]);

        var heartbeat = new Message { Type = MessageType.Heartbeat, To = Other, From = Self };
        node.Transport.Send(heartbeat);
        await PeerNode.UntilAsync(
            () =>
            {
                // Resend if needed: the response can be lost, because the peer replies before it has read the whole
                // request.
                if (node.Removals < removals)
                    node.Transport.Send(heartbeat);
                return peer.Requests >= 8 && node.Unreachable > 0 && node.Removals >= removals;
            },
            "refused several times");

        Assert.Equal(removals, node.Removals);
    }

    /// <summary>A response without a usable version comes from a server that predates these streams or is not etcd.
    /// </summary>
    [Theory]
    [InlineData("")]
    [InlineData("X-Server-Version: bogus\r\n")]
    [InlineData("X-Server-Version: 2.0.9\r\n")]
    public async Task A_stream_without_a_version_is_not_read(string header)
    {
        await using PeerNode node = await PeerNode.StartAsync(Self.Value);
        byte[] content = WireBytes.EncodeStream(StreamKind.Messages, MessageStyle.Etcd36, [Message(commit: 1)]);
        await using var peer = new RawPeer(async (_, connection, cancellationToken) =>
        {
            string head = RawPeer.StreamHead.Replace("X-Server-Version: 3.7.1\r\n", header, StringComparison.Ordinal);
            await connection.WriteAsync(System.Text.Encoding.ASCII.GetBytes(head), cancellationToken);
            await connection.WriteAsync(RawPeer.Chunk(content), cancellationToken);
            await RawPeer.HoldAsync(connection, cancellationToken);
        });

        node.Transport.AddPeer(Other, [peer.Url]);

        await PeerNode.UntilAsync(() => peer.Streams >= 6, "asked again");
        Assert.False(node.Received.TryRead(out _));
        Assert.Null(node.Transport.ActiveSince(Other));
    }

    [Fact]
    public async Task Misaddressed_messages_are_dropped()
    {
        await using PeerNode node = await PeerNode.StartAsync(Self.Value);
        node.Removed[new NodeId(4)] = true;
        Message?[] messages =
        [
            new Message { Type = MessageType.Heartbeat, To = new NodeId(5), From = Other },
            new Message { Type = MessageType.Heartbeat, To = Self, From = new NodeId(4) },
            new Message { Type = (MessageType)0, To = Self, From = Other },
            new Message { Type = (MessageType)19, To = Self, From = Other },
            new Message { Type = (MessageType)23, To = Self, From = Other },
            new Message { Type = (MessageType)(-1), To = Self, From = Other },
            new Message { Type = (MessageType)70, To = Self, From = Other },
            new Message { Type = MessageType.Snapshot, To = Self, From = Other, Snapshot = Snapshot },
            Message(commit: 7),
        ];
        byte[] content = WireBytes.EncodeStream(StreamKind.Messages, MessageStyle.Etcd36, messages);
        await using var peer = RawPeer.Streaming(content);

        node.Transport.AddPeer(Other, [peer.Url]);

        Assert.Equal(7UL, (await node.NextAsync()).Commit);
    }

    private static Snapshot Snapshot => new(new EntryId(1, 1), ConfState.OfVoters(Self));

    private static Message Message(ulong commit) =>
        new() { Type = MessageType.Heartbeat, To = Self, From = Other, Term = 1, Commit = commit };
}
