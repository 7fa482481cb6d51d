using System.Globalization;
using Kv.Files;

namespace Kv.Replication;

/// <summary>The paths of a member's files, which are the same as etcd's.
/// <code>
/// data-dir/member/wal/                     the write-ahead log, unless it has its own directory
///                /log-holds                the archivers for which log is kept; etcd ignores it
///                /prefix-quotas            the quotas that the operator has sent; etcd ignores it
///                /founded                  this member has formed the cluster without data; etcd ignores it
///                /damaged                  why the database file must be replaced; etcd ignores it
///                /unconfirmed-index        the database file is a copy of a peer's; etcd ignores it
///                /snap/db                  the database file
///                     /db.damaged          the last one that a repair replaced, until its room is needed
///                     /db.outvoted         one that was replaced only because it differed from the peers'
///                     /term-index.snap     the membership at a snapshot
///                     /index.snap.db       a database file received from the leader
/// </code></summary>
public sealed class MemberFiles(string dataDirectory, string walDirectory = "")
{
    public string Root { get; } = UserFile.Clean(dataDirectory);

    public string Log =>
        walDirectory.Length > 0 ? WithParent(UserFile.Clean(walDirectory)) : Path.Combine(Member, "wal");

    public string Snapshots => Path.Combine(Member, "snap");

    public string PageFile => Path.Combine(Snapshots, "db");

    public string Member => Path.Combine(Root, "member");

    /// <summary>Where a standby keeps the data that its promotion moves to <see cref="Root"/>.</summary>
    public string Standby => UserFile.ToNamedDirectory(Root) + ".standby";

    /// <summary>Where releases up to 10.4.0 build the data of a restore or a promotion.</summary>
    public string Partial => UserFile.ToNamedDirectory(Root) + ".partial";

    public string PrefixQuotas => Path.Combine(Member, "prefix-quotas");

    public string Founding => Path.Combine(Member, "founded");

    public string Holds => Path.Combine(Member, "log-holds");

    public string DamageMark => Path.Combine(Member, "damaged");

    public string DamagedPageFile => PageFile + ".damaged";

    public string OutvotedPageFile => PageFile + ".outvoted";

    public string ReceivedPageFile(ulong index) =>
        Path.Combine(Snapshots, index.ToString("x16", CultureInfo.InvariantCulture) + ".snap.db");

    // A new log is built next to its directory, and the parent is synced. Neither works for "wal" or "/data/wal/".
    private static string WithParent(string directory)
    {
        string trimmed = directory[..1] + directory[1..].TrimEnd('/');
        return trimmed.Contains('/') ? trimmed : $"./{trimmed}";
    }
}
