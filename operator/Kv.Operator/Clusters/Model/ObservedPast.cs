namespace Kv.Operator.Clusters.Model;

/// <summary>What the backup folders of a cluster that has not formed say about an earlier cluster of its name. If no
/// property is set, all folders were read, and the cluster is really new.</summary>
public sealed record ObservedPast
{
    /// <summary>Whether the plan has come as far as the first member. Until then, no folder is read.</summary>
    public bool IsAwaited { get; init; }

    /// <summary>Whether a folder has yet to be read.</summary>
    public bool IsPending { get; init; }

    /// <summary>Why a folder cannot be read, in whole sentences; null if no attempt has failed.</summary>
    public string? Failure { get; init; }

    /// <summary>The newest backup of an earlier cluster; null if none was found.</summary>
    public EarlierBackup? Backup { get; init; }

    /// <summary>The mark which says that a standby has taken over from the earlier cluster; null if there is none.
    /// </summary>
    public EarlierMark? Mark { get; init; }

    /// <summary>Whether the cluster would start from the backup in spec.bootstrap, and not empty.</summary>
    public bool HasBootstrap { get; init; }

    /// <summary>Whether that backup is outside the cluster's own folders. Only such data can start beside a mark.
    /// </summary>
    public bool IsImport { get; init; }

    /// <summary>The command with which a person lets the cluster start without the earlier cluster's data.</summary>
    public string StartCommand { get; init; } = "";
}

/// <param name="Description">Words that name the backup and its time.</param>
/// <param name="RestoreCommand">The command that restores it.</param>
public sealed record EarlierBackup(string Description, string RestoreCommand);

/// <param name="Folder">The URL of the folder with the marks.</param>
/// <param name="Stops">Whether the mark stops every cluster that begins in its archive. Other marks only warn.</param>
public sealed record EarlierMark(string Folder, bool Stops);
