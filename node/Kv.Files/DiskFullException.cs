namespace Kv.Files;

/// <summary>A write or preallocation failed for lack of disk space. It has its own type because the remedy is simple:
/// free some space and restart.</summary>
public sealed class DiskFullException(string message, int errorNumber) : IOException(message, errorNumber);
