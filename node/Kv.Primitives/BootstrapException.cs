namespace Kv.Primitives;

/// <summary>The member cannot create or join the configured cluster.</summary>
public sealed class BootstrapException(string message) : Exception(message);
