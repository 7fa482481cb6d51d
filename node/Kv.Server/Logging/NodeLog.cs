using System.Diagnostics.CodeAnalysis;
using Kv.Files;
using Kv.Server.Configuration;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>The process's single logger factory. Disposing it flushes the queued lines.</summary>
public sealed class NodeLog : ILoggerFactory
{
    private readonly LogSettings _settings;
    private readonly TimeProvider _time;
    private readonly LineQueue _queue;

    internal NodeLog(LogSettings settings, TimeProvider time, IReadOnlyList<ILogOutput> outputs)
    {
        _settings = settings;
        _time = time;
        _queue = new LineQueue(outputs, time, dropped => Format(new LogEvent(
            time.GetLocalNow(), LogLevel.Warning, "log/Dropped", "dropped log lines", [new("count", dropped)], null)));
    }

    /// <summary>Opens the log outputs. On failure, <paramref name="fault"/> names the output that is not writable.
    /// </summary>
    public static bool TryOpen(
        LogSettings settings,
        TimeProvider time,
        [NotNullWhen(true)] out NodeLog? log,
        [NotNullWhen(false)] out string? fault)
    {
        var outputs = new List<ILogOutput>();
        log = null;
        fault = null;
        foreach (string output in settings.Outputs)
        {
            try
            {
                outputs.Add(Open(output, settings, time));
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                fault = $"open sink \"{output}\": {exception.Message}";
            }
        }

        if (fault is null)
            log = new NodeLog(settings, time, outputs);
        else
            outputs.ForEach(output => output.Dispose());
        return fault is null;
    }

    /// <param name="categoryName">Appears before the slash in each line's <c>caller</c> field.</param>
    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName, LowestOf(categoryName));

    public void AddProvider(ILoggerProvider provider) =>
        throw new NotSupportedException("Lines go to the outputs that were configured.");

    public void Dispose() => _queue.Dispose();

    private static ILogOutput Open(string output, LogSettings settings, TimeProvider time) => output switch
    {
        "stderr" => new StreamOutput(Console.OpenStandardError()),
        "stdout" => new StreamOutput(Console.OpenStandardOutput()),
        LogSettings.Journal => new JournalOutput(settings.Program, new StreamOutput(Console.OpenStandardError())),
        _ when settings.Rotation is { } rotation => new RotatingFile(output, rotation, time),
        _ => new StreamOutput(UserFile.Append(output)),
    };

    /// <summary>The minimum level for a category. ASP.NET Core logs every connection at Information, so its categories
    /// start at Warning unless debug logging is on.</summary>
    private LogLevel LowestOf(string category)
    {
        bool isOurs = !category.StartsWith("Microsoft.", StringComparison.Ordinal);
        return isOurs || _settings.Level < LogLevel.Information || _settings.Level > LogLevel.Warning
            ? _settings.Level
            : LogLevel.Warning;
    }

    private void Write(in LogEvent logEvent) => _queue.Add(Format(logEvent));

    private LogLine Format(in LogEvent logEvent) =>
        new(logEvent.Level, _settings.IsJson ? LineFormat.ToJson(logEvent) : LineFormat.ToConsole(logEvent));

    private sealed class Logger(NodeLog log, string category, LogLevel lowest) : ILogger
    {
        public bool IsEnabled(LogLevel logLevel) => logLevel >= lowest && logLevel != LogLevel.None;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel))
                return;

            var fields = state as IReadOnlyList<KeyValuePair<string, object?>> ?? [];
            string caller = eventId.Name is null ? category : $"{category}/{eventId.Name}";
            log.Write(new LogEvent(
                log._time.GetLocalNow(), logLevel, caller, formatter(state, exception), fields, exception));
        }
    }
}
