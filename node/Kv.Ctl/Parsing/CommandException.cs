namespace Kv.Ctl.Parsing;

/// <summary>The exit codes of etcdctl.</summary>
internal enum ExitCode
{
    Success = 0,
    Error = 1,
    BadConnection = 2,
    InvalidInput = 3,
    BadFeature = 4,
    Interrupted = 5,
    BadArguments = 128,
    BrokenPipe = 141,
}

/// <summary>Ends a command. The message is printed after "Error: ", unless it is empty.</summary>
internal class CommandException(ExitCode code, string message = "") : Exception(message)
{
    public ExitCode Code => code;

    public static CommandException BadArguments(string message) => new(ExitCode.BadArguments, message);
}
