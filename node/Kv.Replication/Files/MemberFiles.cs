using System.Globalization;

namespace Kv.Replication;

/// <summary>The paths of a member's files, which are the same as etcd's.
/// <code>
/// data-dir/member/wal/                     the write-ahead log, unless it has its own directory
///                /log-holds                the archivers for which log is kept; etcd ignores it
///                /snap/db                  the database file
///                     /term-index.snap     the membership at a snapshot
///                     /index.snap.db       a database file received from the leader
/// </code></summary>
public sealed class MemberFiles(string dataDirectory, string walDirectory = "")
{
    public string Root => dataDirectory;

    public string Log { get; } =
        walDirectory.Length > 0 ? WithParent(walDirectory) : Path.Combine(dataDirectory, "member", "wal");

    public string Snapshots { get; } = Path.Combine(dataDirectory, "member", "snap");

    public string PageFile => Path.Combine(Snapshots, "db");

    public string Holds => Path.Combine(dataDirectory, "member", "log-holds");

    public string ReceivedPageFile(ulong index) =>
        Path.Combine(Snapshots, index.ToString("x16", CultureInfo.InvariantCulture) + ".snap.db");

    // A new log is built next to its directory, and the parent is synced. Neither works for "wal" or "/data/wal/".
    private static string WithParent(string directory)
    {
        string trimmed = directory[..1] + directory[1..].TrimEnd('/');
        return trimmed.Contains('/') ? trimmed : $"./{trimmed}";
    }
}
