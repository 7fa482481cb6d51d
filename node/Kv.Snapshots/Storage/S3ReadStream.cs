using Kv.Primitives;

namespace Kv.Snapshots;

/// <summary>Reads an S3 object and resumes at the current offset if the connection breaks, which is likely during a
/// long download.</summary>
/// <param name="open">Opens the object at an offset.</param>
/// <param name="length">The object's size in bytes.</param>
/// <param name="retryMax">The limit on consecutive retries without progress.</param>
internal sealed class S3ReadStream(Func<long, CancellationToken, Task<Stream>> open, long length, int retryMax)
    : ForwardStream
{
    private Stream? _current;
    private long _position;

    public override long Length => length;

    public override long Position
    {
        get => _position;
        set => throw new NotSupportedException();
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        for (int failures = 0; _position < length && buffer.Length > 0;)
        {
            try
            {
                _current ??= await open(_position, cancellationToken);
                int count = await _current.ReadAsync(buffer, cancellationToken);
                if (count == 0)
                    throw new EndOfStreamException($"the download ended after {_position} of {length} bytes");
                _position += count;
                return count;
            }
            catch (Exception fault) when (fault is IOException or HttpRequestException)
            {
                if (_current is null || ++failures > retryMax)
                    throw fault as IOException ?? new IOException(fault.Message, fault);
                await _current.DisposeAsync();
                _current = null;
            }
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
