using System.Diagnostics.CodeAnalysis;
using System.Net.Http.Headers;
using System.Threading.Channels;
using Kv.Peers.Wire;
using Kv.Primitives;
using Kv.Raft;

namespace Kv.Peers.Outbound;

/// <summary>Sends each message as a separate POST when there is no stream to the peer, like etcd's pipeline. While
/// the peer answers, a few requests run in parallel. Otherwise they take turns, because each would open a connection,
/// and a member with little CPU finishes none of its TLS handshakes if it has too many.</summary>
internal sealed class PipelineSender(PeerScope peer)
{
    private const string Path = "/raft";
    private const int BytesPerTimeout = 256 * 1024;

    private static readonly MediaTypeHeaderValue ContentType = new("application/protobuf");

    private readonly RaftMessageEncoder _encoder = new(peer.Options.Style);
    private readonly Channel<Message> _queue = Channel.CreateBounded<Message>(
        new BoundedChannelOptions(peer.Options.PostQueueMax) { FullMode = BoundedChannelFullMode.Wait });

    private volatile bool _isAnswering;

    /// <summary>Returns false if the queue is full.</summary>
    public bool TrySend(Message message) => _queue.Writer.TryWrite(message);

    /// <summary>Runs until stopped.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var turn = new SemaphoreSlim(1);
        await Task.WhenAll(
            Enumerable.Range(0, peer.Options.PostsMax).Select(_ => PostAllAsync(turn, cancellationToken)));
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a task: whatever one message leads to ends that one only.")]
    private async Task PostAllAsync(SemaphoreSlim turn, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                Message message = await _queue.Reader.ReadAsync(cancellationToken);
                await (_isAnswering
                    ? PostAsync(message, cancellationToken)
                    : PostInTurnAsync(message, turn, cancellationToken));
            }
            catch (Exception) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception fault)
            {
                peer.Status.SetDown(PeerLinks.Posts, fault.Message);
                peer.OnLost();
            }
        }
    }

    private async Task PostInTurnAsync(Message message, SemaphoreSlim turn, CancellationToken cancellationToken)
    {
        await turn.WaitAsync(cancellationToken);
        try
        {
            await PostAsync(message, cancellationToken);
        }
        finally
        {
            turn.Release();
        }
    }

    private async Task PostAsync(Message message, CancellationToken cancellationToken)
    {
        if (peer.Urls.Pick() is not { } url)
            throw new HttpRequestException("the peer has no URL");
        try
        {
            byte[] body = Encode(message);
            using HttpRequestMessage request = peer.Transport.Http.Create(HttpMethod.Post, url, Path);
            request.Content = new ByteArrayContent(body);
            request.Content.Headers.ContentType = ContentType;
            using var timeout = new LinkedTimeout(peer.Options.Time, cancellationToken);
            timeout.CancelAfter(peer.Options.PostTimeout * (1 + (body.Length / BytesPerTimeout)));
            using HttpResponseMessage response = await peer.Transport.Http.SendAsync(request, timeout.Token);
            if (await PeerResponseReader.FindFaultAsync(response, peer, timeout.Token) is { } fault)
                throw new HttpRequestException(fault);
            _isAnswering = true;
            peer.Status.SetUp(PeerLinks.Posts);
            peer.Options.Observer.OnSent(peer.Id, body.Length);
        }
        catch
        {
            _isAnswering = false;
            peer.Urls.Avoid(url);
            throw;
        }
    }

    private byte[] Encode(Message message)
    {
        var body = new System.Buffers.ArrayBufferWriter<byte>((int)Math.Max(1, _encoder.SizeOf(message)));
        var output = new WireOutput(body);
        _encoder.Write(ref output, message);
        output.Flush();
        return body.WrittenSpan.ToArray();
    }
}
