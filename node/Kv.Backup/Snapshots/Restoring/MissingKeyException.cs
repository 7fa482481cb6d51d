namespace Kv.Backup;

/// <summary>A file is encrypted, and none of the given private keys fits.</summary>
public sealed class MissingKeyException(string message) : IOException(message);
