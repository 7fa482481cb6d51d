namespace Kv.Ctl.Terminals;

internal static class FileError
{
    /// <summary>Describes a failure to open a file, in Go's words.</summary>
    public static string Describe(string path, Exception failure) => $"open {path}: " + failure switch
    {
        FileNotFoundException or DirectoryNotFoundException => "no such file or directory",
        UnauthorizedAccessException => Directory.Exists(path) ? "is a directory" : "permission denied",
        _ => failure.Message,
    };
}
