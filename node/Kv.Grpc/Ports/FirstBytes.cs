using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace Kv.Grpc;

/// <summary>Detects a connection's protocol from its first bytes, without consuming them.</summary>
internal static class FirstBytes
{
    private const byte HandshakeRecord = 22;

    private static readonly byte[] Preface = "PRI"u8.ToArray();

    /// <summary>Whether the connection uses HTTP/2. No HTTP/1 request begins with <c>PRI</c>.</summary>
    public static async ValueTask<bool> AreHttp2Async(PipeReader input, CancellationToken cancellationToken)
    {
        while (true)
        {
            ReadResult read = await input.ReadAsync(cancellationToken);
            bool? isHttp2 = Compare(read.Buffer);
            bool isOver = read.IsCompleted && isHttp2 is null;

            // Consume nothing. Mark the bytes as examined only if more are needed to decide.
            input.AdvanceTo(read.Buffer.Start, isHttp2 is null ? read.Buffer.End : read.Buffer.Start);
            if (isHttp2 is { } known)
                return known;
            if (isOver)
                throw new ConnectionAbortedException("The connection closed before its protocol could be detected.");
        }
    }

    /// <summary>Whether the connection uses TLS and, if not, whether it could be plaintext HTTP.</summary>
    public static async ValueTask<(bool AreTls, bool AreText)> AreTlsAsync(
        PipeReader input, CancellationToken cancellationToken)
    {
        ReadResult read = await input.ReadAsync(cancellationToken);
        if (read.Buffer.IsEmpty)
            throw new ConnectionAbortedException("The connection closed before the client sent any data.");
        byte first = read.Buffer.FirstSpan[0];
        input.AdvanceTo(read.Buffer.Start);
        return (first == HandshakeRecord, char.IsAsciiLetter((char)first));
    }

    private static bool? Compare(in ReadOnlySequence<byte> buffer)
    {
        Span<byte> first = stackalloc byte[Preface.Length];
        int length = (int)Math.Min(buffer.Length, first.Length);
        buffer.Slice(0, length).CopyTo(first);
        if (!Preface.AsSpan().StartsWith(first[..length]))
            return false;
        return length == Preface.Length ? true : null;
    }
}
