namespace Kv.Files.Pages;

/// <summary>Another process has the database file open for writing. That process may be exiting, so a retry can
/// succeed.</summary>
public sealed class PageFileLockedException(string path) : IOException($"{path} is in use by another process");
