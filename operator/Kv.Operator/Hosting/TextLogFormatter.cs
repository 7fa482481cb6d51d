using Kv.Operator.Problems;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;

namespace Kv.Operator.Hosting;

/// <summary>Writes each entry of the text log as one line. A message or an exception can quote what a user wrote, so
/// control characters become spaces.</summary>
internal sealed class TextLogFormatter(TimeProvider time) : ConsoleFormatter(FormatName)
{
    public const string FormatName = "text";

    private static readonly string[] Levels = ["trce", "dbug", "info", "warn", "fail", "crit"];

    public override void Write<TState>(
        in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter)
    {
        string source = $"{Levels[(int)logEntry.LogLevel]}: {logEntry.Category}[{logEntry.EventId.Id}]";
        string text = $"{logEntry.Formatter(logEntry.State, logEntry.Exception)} {logEntry.Exception}".TrimEnd();
        string printable = PrintableText.Of(text);
        textWriter.WriteLine(
            FormattableString.Invariant($"{time.GetUtcNow():yyyy-MM-ddTHH:mm:ss.fffZ} {source} {printable}"));
    }
}
