using System.Net.Sockets;
using System.Threading.Channels;

namespace Kv.Interop.Tests.Chaos;

/// <summary>Forwards one direction of a connection. Data is queued until it is due, so that added latency does not
/// reduce throughput.</summary>
internal sealed class Pump(Socket source, Socket target, Flow flow, CancellationToken cancellationToken)
{
    private const int PieceBytes = 16 * 1024;
    private const int PiecesMax = 64;

    private readonly Channel<(byte[] Piece, long Due)> _onTheWay =
        Channel.CreateBounded<(byte[] Piece, long Due)>(PiecesMax);

    /// <summary>Returns when either end closes.</summary>
    public async Task RunAsync()
    {
        try
        {
            Task writing = WriteAsync();
            await await Task.WhenAny(ReadAsync(), writing);
            await writing;
        }
        catch (Exception end) when (end is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // Expected when the connection ends.
        }
    }

    private async Task ReadAsync()
    {
        byte[] buffer = new byte[PieceBytes];
        while (true)
        {
            int read = await source.ReceiveAsync(buffer, cancellationToken);
            if (read == 0)
            {
                _onTheWay.Writer.Complete();
                return;
            }

            long due = TimeProvider.System.GetTimestamp()
                + (long)(flow.Delay.TotalSeconds * TimeProvider.System.TimestampFrequency);
            await _onTheWay.Writer.WriteAsync((buffer[..read], due), cancellationToken);
        }
    }

    private async Task WriteAsync()
    {
        await foreach ((byte[] piece, long due) in _onTheWay.Reader.ReadAllAsync(cancellationToken))
        {
            TimeSpan wait = TimeProvider.System.GetElapsedTime(TimeProvider.System.GetTimestamp(), due);
            if (wait > TimeSpan.Zero)
                await Task.Delay(wait, cancellationToken);
            await flow.UntilOpenAsync(cancellationToken);
            await flow.PassAsync(piece.Length, cancellationToken);
            if (flow.IsBroken)
                await BreakAsync();
            for (int sent = 0; sent < piece.Length;)
                sent += await target.SendAsync(piece.AsMemory(sent), cancellationToken);
        }
    }

    // Reset the receiver's end, and leave the sender's end open and unaware.
    private async Task BreakAsync()
    {
        target.LingerState = new LingerOption(enable: true, seconds: 0);
        target.Close();
        await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
    }
}
