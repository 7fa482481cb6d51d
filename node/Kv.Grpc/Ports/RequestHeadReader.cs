using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.AspNetCore.Connections;

namespace Kv.Grpc;

/// <summary>Gives Kestrel each head as <see cref="RequestHead"/> has cleaned it, and each body without copying it.
/// After a chunked body, an upgrade, a very long head or anything but HTTP, the connection passes unchanged.</summary>
internal sealed class RequestHeadReader(PipeReader input) : PipeReader
{
    private const int HeadBytesMax = 8 * 1024;

    // What Kestrel is reading, if that belongs to the input.
    private ReadOnlySequence<byte>? _lent;
    private long _bodyBytes;
    private bool _hasBegun;

    public static async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        IDuplexPipe transport = connection.Transport;
        connection.Transport = new DuplexPipe(new RequestHeadReader(transport.Input), transport.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = transport;
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            if (TryPass(await input.ReadAsync(cancellationToken), out ReadResult result))
                return result;
        }
    }

    public override bool TryRead(out ReadResult result) => input.TryRead(out result) && TryPass(result, out result);

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        // Kestrel takes a complete head at once or closes the connection, and takes nothing of a first byte.
        if (_lent is not { } lent)
            return;
        if (_bodyBytes != RequestHead.Unknown)
            _bodyBytes -= lent.Slice(lent.Start, consumed).Length;
        _lent = null;
        input.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => input.CompleteAsync(exception);

    // Returns the head's length, 0 if it is incomplete, or null if it is not one to clean.
    private static long? MeasureHead(ReadOnlySequence<byte> buffer)
    {
        var reader = new SequenceReader<byte>(buffer.Slice(0, Math.Min(buffer.Length, HeadBytesMax)));
        if (reader.TryPeek(out byte first) && !char.IsAsciiLetter((char)first))
            return null;
        if (reader.TryReadTo(out ReadOnlySpan<byte> line, (byte)'\n') && line.IndexOf(" HTTP/1."u8) < 0)
            return null;
        while (reader.TryReadTo(out line, (byte)'\n'))
        {
            if (line is [] or [(byte)'\r'])
                return reader.Consumed;
        }

        return buffer.Length < HeadBytesMax ? 0 : null;
    }

    private bool TryPass(ReadResult read, out ReadResult result)
    {
        ReadOnlySequence<byte> buffer = read.Buffer;
        long? length = _bodyBytes == 0 ? MeasureHead(buffer) : null;
        if (length > 0)
        {
            ReadOnlySequence<byte> head = buffer.Slice(0, length.Value);
            byte[] clean = RequestHead.Clean(Encoding.Latin1.GetString(head), out _bodyBytes);
            input.AdvanceTo(head.End);
            (result, _hasBegun) = (new ReadResult(new(clean), read.IsCanceled, isCompleted: false), false);
            return true;
        }

        if (length is null || read.IsCompleted)
        {
            _bodyBytes = _bodyBytes == 0 ? RequestHead.Unknown : _bodyBytes;
            (result, _lent) = (read, buffer);
            return true;
        }

        // Kestrel gets the first byte of an incomplete head, because that starts its time limit for the rest.
        byte[] first = buffer.Slice(0, Math.Min(buffer.Length, 1)).ToArray();
        input.AdvanceTo(buffer.Start, buffer.End);
        result = new ReadResult(new(first), read.IsCanceled, isCompleted: false);
        bool isNew = read.IsCanceled || !_hasBegun;
        _hasBegun = first.Length > 0;
        return isNew;
    }
}
