namespace Kv.Backup;

/// <summary>A snapshot download from a member did not complete.</summary>
internal sealed class DownloadException(string message, Exception? cause = null) : IOException(message, cause);
