namespace Kv.Primitives;

/// <summary>An operation that the user asked for failed. The message is shown to the user.</summary>
public sealed class CommandFailedException(string message) : Exception(message)
{
    /// <summary>A name for the failure, for a program that reads the command's result; null if it has none.</summary>
    public string? Reason { get; init; }
}
