using System.Buffers;
using System.IO.Pipelines;
using Google.Protobuf.Reflection;
using Kv.Grpc;
using Kv.Memory;

namespace Kv.Server.Gateway;

/// <summary>Reads requests from an HTTP body that holds a sequence of JSON values, usually just one. Each value is
/// buffered until it is complete, and the buffer counts against the memory budget for calls.</summary>
/// <param name="http">The call that is charged for the memory.</param>
/// <param name="bytesMax">The maximum length of one value.</param>
internal sealed class JsonBodyReader(
    PlainHttpCall http, PipeReader body, MessageDescriptor type, int bytesMax, CancellationToken cancellationToken)
{
    private long _held;

    /// <summary>Reads the next request, or returns null at the end of the body.</summary>
    /// <exception cref="InvalidJsonRequestException">The next value is not a valid request.</exception>
    /// <exception cref="BodyTooLargeException">The value exceeds the size limit or the memory budget.</exception>
    public async ValueTask<byte[]?> ReadAsync()
    {
        var scanner = new JsonScanner();
        long scanned = 0;
        while (true)
        {
            ReadResult read = await body.ReadAsync(cancellationToken);
            scanned = Scan(scanner, read.Buffer, scanned);
            if (read.IsCompleted && !scanner.IsDone)
                scanner.End();
            http.OnReceived(isIncomplete: !scanner.IsDone && scanned > MemoryBudget.SmallBytes);
            bool hasRoom = scanner.IsDone ? TryHold(2 * scanned) : http.TryReceive(scanned); // Take makes a copy
            if (scanner.IsDone && hasRoom)
                return Take(read.Buffer.Slice(0, scanned));

            bool isOver = scanner.Problem is not null || scanned > bytesMax || read.IsCompleted || !hasRoom;
            body.AdvanceTo(isOver ? read.Buffer.End : read.Buffer.Start, read.Buffer.End);
            if (scanner.Problem is { } problem)
                throw new InvalidJsonRequestException(problem);
            if (scanned > bytesMax)
                throw BodyTooLargeException.Beyond(bytesMax);
            if (!hasRoom)
                throw BodyTooLargeException.Now();
            if (isOver)
                return null;
        }
    }

    private static long Scan(JsonScanner scanner, in ReadOnlySequence<byte> buffer, long scanned)
    {
        foreach (ReadOnlyMemory<byte> piece in buffer.Slice(scanned))
        {
            scanned += scanner.Read(piece.Span);
            if (scanner.IsDone || scanner.Problem is not null)
                break;
        }

        return scanned;
    }

    private byte[] Take(in ReadOnlySequence<byte> value)
    {
        byte[] json = value.ToArray();
        body.AdvanceTo(value.End);
        byte[] request = JsonRequest.ToMessage(json.AsSpan().TrimStart(" \t\r\n"u8), type);
        if (_held > request.Length)
            Settle(request.Length);
        return request;
    }

    // A small body is covered by the fixed amount that every call reserves.
    private bool TryHold(long bytes)
    {
        _held += http.EndUpload();
        if (bytes <= Math.Max(_held, MemoryBudget.SmallBytes))
            return true;
        if (!http.TryHold(bytes - _held))
            return false;
        _held = bytes;
        return true;
    }

    private void Settle(long bytes)
    {
        http.ReleaseBytes(_held - bytes);
        _held = bytes;
    }
}
