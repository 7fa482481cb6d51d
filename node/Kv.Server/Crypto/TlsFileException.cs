namespace Kv.Server.Crypto;

/// <summary>A certificate, key, CA or revocation list file is unreadable or invalid.</summary>
internal sealed class TlsFileException(string message, Exception? cause = null) : IOException(message, cause)
{
    public static TlsFileException Unreadable(string path, Exception cause) => new(
        cause switch
        {
            FileNotFoundException or DirectoryNotFoundException => $"open {path}: no such file or directory",
            UnauthorizedAccessException => $"open {path}: permission denied",
            _ => $"open {path}: {cause.Message}",
        },
        cause);
}
