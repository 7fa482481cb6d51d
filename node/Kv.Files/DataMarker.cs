using Kv.Primitives;

namespace Kv.Files;

/// <summary>A file outside the data directory that records that the member has had data. Without it, a member whose
/// volume was wiped would bootstrap again and serve, having forgotten its votes and acknowledged entries. Flags cannot
/// detect this, because a restarted process gets the same flags.</summary>
public static class DataMarker
{
    /// <exception cref="BootstrapException">The marker exists, so the member has lost its data.</exception>
    /// <exception cref="IOException">It is not known whether the marker exists.</exception>
    public static void RequireNone(string? path, string dataDirectory)
    {
        if (path is not null && UserFile.Exists(path))
        {
            throw new BootstrapException(
                $"this member's data is missing from {dataDirectory}, but the marker file {path} shows that it had "
                + "data. Starting without it is unsafe. Put the data back, or remove this member from the cluster and "
                + "add a new one");
        }
    }

    /// <summary>Creates the marker. Call this after the data directory is created and before the member votes or
    /// acknowledges anything.</summary>
    public static void Leave(string? path)
    {
        if (path is null || UserFile.Exists(path))
            return;
        using FileStream file = UserFile.Create(path);
        file.Flush(flushToDisk: true);
    }
}
