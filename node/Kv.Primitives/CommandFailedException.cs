namespace Kv.Primitives;

/// <summary>An operation that the user asked for failed. The message is shown to the user.</summary>
public sealed class CommandFailedException(string message) : Exception(message);
