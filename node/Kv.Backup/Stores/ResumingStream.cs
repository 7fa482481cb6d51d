using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Reads an object and resumes at the current offset if the connection breaks or falls silent, which is
/// likely during a long download.</summary>
/// <param name="open">Opens the object at an offset. It does its own retries.</param>
public sealed class ResumingStream(
    string url, long length, StoreSettings settings, Func<long, CancellationToken, Task<Stream>> open) : ForwardStream
{
    private Stream? _current;
    private long _position;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        for (int failures = 0; _position < length && buffer.Length > 0; failures++)
        {
            _current ??= await open(_position, cancellationToken);
            using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            silence.CancelAfter(settings.CallLimit);
            string cause = "the response ended early";
            try
            {
                int count = await _current.ReadAsync(buffer, silence.Token);
                _position += count;
                if (count > 0)
                    return count;
            }
            catch (Exception fault) when (fault is IOException or HttpRequestException or OperationCanceledException)
            {
                cancellationToken.ThrowIfCancellationRequested();
                cause = fault is OperationCanceledException ? "the download timed out" : fault.Message;
            }

            await _current.DisposeAsync();
            _current = null;
            if (failures == settings.RetryMax)
                throw new IOException($"could not read {url} after {_position} of {length} bytes: {cause}");
        }

        return 0;
    }

    public override int Read(byte[] buffer, int offset, int count) =>
        ReadAsync(buffer.AsMemory(offset, count)).AsTask().GetAwaiter().GetResult();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _current?.Dispose();
        base.Dispose(disposing);
    }
}
