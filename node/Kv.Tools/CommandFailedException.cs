namespace Kv.Tools;

/// <summary>A CLI command failed. The message is shown to the user.</summary>
public sealed class CommandFailedException(string message) : Exception(message);
