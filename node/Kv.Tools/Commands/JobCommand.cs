using System.CommandLine;
using Kv.Backup;
using Kv.Files;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>Runs a command whose result is one line of JSON. The operator reads it from a file.</summary>
internal sealed class JobCommand(TextWriter output, TextWriter error)
{
    private const int ExitOk = 0;
    private const int ExitError = 1;

    public Option<string?> MessageFile { get; } = new("--message-file")
    {
        Description = "for Jobs: also write the result or the error to this file, and accept the result of an "
            + "earlier attempt",
    };

    public TextWriter Error => error;

    /// <summary>Takes the place of <see cref="Error"/> in a <see cref="ServiceCommand"/>.</summary>
    public TextWriter Log => new TimedLog(error, TimeProvider.System);

    /// <summary>Whether the caller repeats the command after an interruption, so that an earlier result is its own.
    /// Every release of the operator passes --message-file to such commands.</summary>
    public bool IsRepeatable(ParseResult parsed) => parsed.GetValue(MessageFile) is not null;

    public Command Define(Command command, Func<ParseResult, CancellationToken, Task<string>> run) =>
        DefineWithExit(command, async (parsed, cancellationToken) =>
            await ReportAsync(parsed, await run(parsed, cancellationToken)));

    /// <summary>Defines a command whose duration grows with the data; see <see cref="WorkWatch"/>.</summary>
    public Command DefineWatched(Command command, Func<ParseResult, CancellationToken, Task<string>> run) =>
        Define(command, (parsed, cancellationToken) =>
            new WorkWatch(error, TimeProvider.System).RunAsync(token => run(parsed, token), cancellationToken));

    /// <param name="run">Reports its own result, and returns the exit code.</param>
    public Command DefineWithExit(Command command, Func<ParseResult, CancellationToken, Task<int>> run)
    {
        command.Options.Add(MessageFile);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            // System.CommandLine handles SIGTERM only once this action has returned its task.
            if (command is ServiceCommand)
                await Task.Yield();
            try
            {
                return await run(parsed, cancellationToken);
            }
            catch (Exception fault) when (Explain(fault, cancellationToken) is { } text)
            {
                await (command is ServiceCommand ? Log : error).WriteLineAsync(
                    $"Error: {text}", CancellationToken.None);
                WriteMessage(parsed, SnapshotJson.Of(SnapshotError.Of(fault, text)));
                return ExitError;
            }
        });
        return command;
    }

    public async Task<int> ReportAsync(ParseResult parsed, string answer)
    {
        await output.WriteLineAsync(answer);
        WriteMessage(parsed, answer);
        return ExitOk;
    }

    // Null for a bug, which is reported with its stack trace.
    private static string? Explain(Exception fault, CancellationToken cancellationToken) => fault switch
    {
        CommandFailedException or IOException or UnauthorizedAccessException or CorruptDataException
            or BootstrapException => fault.Message,
        _ when fault is OperationCanceledException || cancellationToken.IsCancellationRequested =>
            "the command was interrupted",
        _ => null,
    };

    private void WriteMessage(ParseResult parsed, string message)
    {
        if (parsed.GetValue(MessageFile) is { } path)
            UserFile.WriteText(path, error is EncryptedLog log ? log.Encrypt(message) : message);
    }
}
