using Kv.Primitives;

namespace Kv.Ctl.Connections;

/// <summary>A new HTTP/2 connection that sends the client's preface, and holds back everything else until the server's
/// preface has arrived (RFC 9113 §3.4). Go's gRPC client waits for it too. A server that is frozen, refuses the
/// certificate or speaks another protocol therefore never gets a request, and a write can safely be tried again.
/// </summary>
/// <param name="onOpening">Called before the first request is sent.</param>
internal sealed class PrefaceGate(Stream connection, Action onOpening) : ForwardStream
{
    // The server's preface is a SETTINGS frame. A frame's type follows its length.
    private const int FrameTypeOffset = 3;
    private const byte SettingsFrame = 4;

    // The result is false if the connection has ended without the server's preface.
    private readonly TaskCompletionSource<bool> _opened = new();
    private int _receivedBytes;
    private bool _hasSentPreface;

    public override bool CanWrite => true;

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _opened.Task.IsCompleted
            ? connection.ReadAsync(buffer, cancellationToken)
            : ReadPrefaceAsync(buffer, cancellationToken);

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        // SocketsHttpHandler sends its preface with a write of its own.
        bool isHeldBack = _hasSentPreface;
        _hasSentPreface = true;
        if (isHeldBack && !await _opened.Task.WaitAsync(cancellationToken))
            throw new IOException("the server did not answer in HTTP/2");
        await connection.WriteAsync(buffer, cancellationToken);
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => connection.FlushAsync(cancellationToken);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _opened.TrySetResult(false);
            connection.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask<int> ReadPrefaceAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        try
        {
            int count = await connection.ReadAsync(buffer, cancellationToken);
            if (!buffer.IsEmpty)
                OnReceived(buffer.Span[..count]);
            return count;
        }
        catch
        {
            _opened.TrySetResult(false);
            throw;
        }
    }

    /// <param name="bytes">Empty at the end of the connection.</param>
    private void OnReceived(ReadOnlySpan<byte> bytes)
    {
        int typeIndex = FrameTypeOffset - _receivedBytes;
        _receivedBytes += bytes.Length;
        if (!bytes.IsEmpty && typeIndex >= bytes.Length)
            return;

        bool isPreface = !bytes.IsEmpty && bytes[typeIndex] == SettingsFrame;
        if (isPreface)
            onOpening();
        _opened.TrySetResult(isPreface);
    }
}
