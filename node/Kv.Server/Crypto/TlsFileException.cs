namespace Kv.Server.Crypto;

/// <summary>A certificate, key, CA or revocation list file is unreadable or invalid.</summary>
internal sealed class TlsFileException(string message, Exception? cause = null) : IOException(message, cause);
