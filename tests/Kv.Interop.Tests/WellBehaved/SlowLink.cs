using System.Net.Sockets;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>Receives at a steady 200 kB/s. After <paramref name="stop"/> it receives at full speed, so that a test need
/// not wait for the last response.</summary>
public sealed class SlowLink(Socket socket, CancellationToken stop) : NetworkStream(socket, ownsSocket: true)
{
    private const int BytesPerTick = 10_000;

    private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(50));
    private int _allowedBytes;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (stop.IsCancellationRequested)
            return await base.ReadAsync(buffer, cancellationToken);

        if (_allowedBytes == 0)
        {
            await _timer.WaitForNextTickAsync(cancellationToken);
            _allowedBytes = BytesPerTick;
        }

        int count = await base.ReadAsync(buffer[..Math.Min(buffer.Length, _allowedBytes)], cancellationToken);
        _allowedBytes -= count;
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _timer.Dispose();
        base.Dispose(disposing);
    }
}
