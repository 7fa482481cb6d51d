using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>Writes log lines on a dedicated thread, so logging never blocks on a terminal or disk. When the queue fills
/// up, lines are dropped, starting with debug and info. The number of dropped lines is logged once there is room.
/// </summary>
internal sealed class LineQueue : IDisposable
{
    private const int LinesMax = 8192;
    private const int LowPriorityLinesMax = LinesMax * 3 / 4;
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(3);

    private readonly object _lock = new();
    private readonly IReadOnlyList<ILogOutput> _outputs;
    private readonly TimeProvider _time;
    private readonly Func<long, LogLine> _toDropNotice;
    private readonly Thread _thread;
    private List<LogLine> _waiting = [];
    private long _dropped;
    private bool _isStopping;

    /// <param name="outputs">The queue takes ownership of these streams.</param>
    /// <param name="time">The clock for the timeout of the last flush.</param>
    /// <param name="toDropNotice">Formats the line that reports how many lines were dropped.</param>
    public LineQueue(IReadOnlyList<ILogOutput> outputs, TimeProvider time, Func<long, LogLine> toDropNotice)
    {
        _outputs = outputs;
        _time = time;
        _toDropNotice = toDropNotice;
        _thread = new Thread(Run) { Name = "log-lines", IsBackground = true };
        _thread.Start();
    }

    public void Add(LogLine line)
    {
        bool isLesser = line.Level < LogLevel.Warning;
        lock (_lock)
        {
            if (_isStopping || _waiting.Count >= (isLesser ? LowPriorityLinesMax : LinesMax))
            {
                _dropped++;
                return;
            }

            _waiting.Add(line);
            if (_waiting.Count == 1)
                Monitor.Pulse(_lock);
        }
    }

    /// <summary>Flushes the queued lines, with a short timeout.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isStopping = true;
            Monitor.Pulse(_lock);
        }

        long start = _time.GetTimestamp();
        TimeSpan left = FlushTimeout;
        while (left > TimeSpan.Zero && !_thread.Join(left))
            left = FlushTimeout - _time.GetElapsedTime(start);
    }

    private void Run()
    {
        var writing = new List<LogLine>();
        while (TryTake(ref writing))
        {
            foreach (var output in _outputs)
                Write(output, writing);
            writing.Clear();
        }

        foreach (var output in _outputs)
            output.Dispose();
    }

    /// <summary>Swaps an empty list for the queued lines. Returns false once the queue is stopping and drained.
    /// </summary>
    private bool TryTake(ref List<LogLine> lines)
    {
        lock (_lock)
        {
            while (_waiting.Count == 0 && _dropped == 0 && !_isStopping)
                Monitor.Wait(_lock);
            (lines, _waiting) = (_waiting, lines);
            if (_dropped > 0)
                lines.Add(_toDropNotice(_dropped));
            _dropped = 0;
            return lines.Count > 0;
        }
    }

    private static void Write(ILogOutput output, List<LogLine> lines)
    {
        try
        {
            foreach (LogLine line in lines)
                output.Write(line);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // The pipe is closed or the disk is full. There is nowhere to report that, so drop the lines and keep
            // serving.
        }
    }
}
