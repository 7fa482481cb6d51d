using System.Buffers;
using System.Text;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Audit;

/// <summary>Writes the audit log's lines in batches, on a dedicated thread. If the output is too slow or fails, lines
/// are dropped, and a line with their count is written in their place. Thread-safe.</summary>
internal sealed class AuditQueue : IDisposable
{
    public const int WaitingBytesMax = 4 << 20;

    private const int PieceBytes = 64 * 1024;

    private static readonly TimeSpan Gathering = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(3);

    private readonly object _lock = new();
    private readonly ILogOutput _output;
    private readonly Counter _dropped;
    private readonly TimeProvider _time;
    private readonly Thread _thread;
    private ArrayBufferWriter<byte> _waiting = new();
    private long _overflowed; // lines dropped because _waiting was full
    private long _unrecorded; // lines that the output neither has nor counts
    private bool _isStopping;

    // Only the thread uses these.
    private long _missing;
    private bool _hasFailed;

    /// <param name="output">The queue takes ownership of it.</param>
    public AuditQueue(ILogOutput output, Counter dropped, TimeProvider time)
    {
        (_output, _dropped, _time) = (output, dropped, time);
        _thread = new Thread(Run) { Name = "audit-lines", IsBackground = true };
        _thread.Start();
    }

    /// <summary>Called on the queue's thread when the output begins to fail.</summary>
    public Action<Exception>? Failed { get; init; }

    /// <summary>Called on disposal with the number of lines that the output neither has nor counts.</summary>
    public Action<long>? Abandoned { get; init; }

    /// <param name="line">Without its line feed.</param>
    public void Add(ReadOnlySpan<byte> line)
    {
        lock (_lock)
        {
            Interlocked.Increment(ref _unrecorded);
            if (_waiting.WrittenCount == 0)
                Monitor.Pulse(_lock);
            if (_isStopping || _overflowed > 0 || _waiting.WrittenCount + line.Length >= WaitingBytesMax)
            {
                _overflowed++;
                _dropped.Increment();
                return;
            }

            _waiting.Write(line);
            _waiting.Write("\n"u8);
        }
    }

    /// <summary>Writes the waiting lines, with a short timeout.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isStopping = true;
            Monitor.Pulse(_lock);
        }

        _thread.Join(FlushTimeout);

        // The metric ends with the process, so the last count goes to the member's log.
        if (Interlocked.Exchange(ref _unrecorded, 0) is > 0 and var lost)
            Abandoned?.Invoke(lost);
    }

    private void Run()
    {
        var writing = new ArrayBufferWriter<byte>();
        for (bool isLast = false; !isLast; writing.ResetWrittenCount())
        {
            long refused;
            lock (_lock)
            {
                if (_waiting.WrittenCount == 0 && _overflowed == 0 && !_isStopping)
                    Monitor.Wait(_lock, _missing > 0 ? RetryDelay : Timeout.InfiniteTimeSpan);
                if (!_isStopping)
                    Monitor.Wait(_lock, Gathering);
                (writing, _waiting, refused, _overflowed, isLast) = (_waiting, writing, _overflowed, 0, _isStopping);
            }

            WriteLines(writing.WrittenSpan);
            _missing += refused;
            TryWriteGap();
        }

        _output.Dispose();
    }

    // Each write ends at the end of a line, so that a log rotation never splits a line.
    private void WriteLines(ReadOnlySpan<byte> lines)
    {
        while (!lines.IsEmpty)
        {
            int least = Math.Min(PieceBytes, lines.Length - 1);
            ReadOnlySpan<byte> piece = lines[..(least + lines[least..].IndexOf((byte)'\n') + 1)];
            lines = lines[piece.Length..];
            if (TryWriteGap() && TryWrite(piece.ToArray()))
            {
                Interlocked.Add(ref _unrecorded, -piece.Count((byte)'\n'));
                continue;
            }

            _missing += piece.Count((byte)'\n');
            _dropped.Add(piece.Count((byte)'\n'));
        }
    }

    // Writes the line that counts the dropped lines. A failed write may have left an incomplete line, so a line feed
    // comes first in that case.
    private bool TryWriteGap()
    {
        if (_missing == 0)
            return true;
        string line = $$"""{"ts":"{{_time.GetUtcNow().UtcDateTime:O}}","dropped":{{_missing}}}""";
        if (!TryWrite(Encoding.UTF8.GetBytes(_hasFailed ? $"\n{line}\n" : $"{line}\n")))
            return false;
        Interlocked.Add(ref _unrecorded, -_missing);
        (_missing, _hasFailed) = (0, false);
        return true;
    }

    private bool TryWrite(byte[] bytes)
    {
        try
        {
            _output.Write(new LogLine(LogLevel.Information, bytes));
            return true;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            if (!_hasFailed)
                Failed?.Invoke(fault);
            _hasFailed = true;
            return false;
        }
    }
}
