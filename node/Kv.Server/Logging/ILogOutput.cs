using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>A formatted line, including its line feed.</summary>
internal readonly record struct LogLine(LogLevel Level, byte[] Bytes);

/// <summary>A destination of log lines. Only the thread of <see cref="LineQueue"/> calls it.</summary>
internal interface ILogOutput : IDisposable
{
    void Write(LogLine line);
}

/// <summary>Writes to an unbuffered stream, which it owns.</summary>
internal sealed class StreamOutput(Stream stream) : ILogOutput
{
    public void Write(LogLine line)
    {
        // .NET does not use O_APPEND, and logrotate may have truncated the file since the last write.
        if (stream.CanSeek)
            stream.Seek(0, SeekOrigin.End);
        stream.Write(line.Bytes);
    }

    public void Dispose() => stream.Dispose();
}
