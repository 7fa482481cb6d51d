using Kv.Files;
using Kv.Files.Log;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Backup;

/// <summary>What a data directory can hold before it has a member. The directory itself is never replaced, because it
/// may be a mount point or a link, and its parent may belong to another user.
/// <code>
/// member              the placeholder: an empty file, on which neither etcd nor any release of kv-node starts
/// member.restoring/   the stage of a restore, which is renamed to member
/// member.promoting/   the stage of a promotion; it may hold the standby's only database
/// standby/            a standby's files, unless they are beside the directory
/// restored-from.json  the source of the last restore
/// </code></summary>
public sealed class DataDirectory(IDisk disk, string path)
{
    public MemberFiles Files { get; } = new(path);

    public string Root => Files.Root;

    public string RestoreStage => Files.Member + ".restoring";

    public string PromotionStage => Files.Member + ".promoting";

    public string InnerStandby => Path.Combine(Root, "standby");

    public string OriginFile => Path.Combine(Root, RestoreOrigin.FileName);

    /// <summary>A member counts even if it has lost files, because the rest may be all that is left. Folders
    /// without any file do not count, because a server would start empty in them.</summary>
    public bool HoldsMember => disk.DirectoryExists(Files.Member) && HasFiles(Files.Member);

    public bool HasPlaceholder
    {
        get
        {
            if (!disk.FileExists(Files.Member))
                return false;
            using IFile file = disk.Open(Files.Member, FileAccessMode.Read);
            return file.Length == 0;
        }
    }

    public void RequireNoMember()
    {
        if (HoldsMember)
        {
            throw NotEmpty(
                "data-dir",
                Root,
                $"it holds a member, which was left as it is. Start that member, or move {Files.Member} away if "
                + "its data is out of date");
        }

        if (disk.DirectoryExists(Files.Member))
            throw NotEmpty("data-dir", Root, $"{Files.Member} is a folder without any data. Delete it first");
    }

    /// <param name="expected">Paths that may exist, besides what an earlier restore has left.</param>
    public void RequireEmpty(params string[] expected)
    {
        RequireNoMember();
        if (!disk.DirectoryExists(Root))
            return;

        List<string> known = [.. expected, RestoreStage, OriginFile, Path.Combine(Root, LogCreation.LostAndFound)];
        if (HasPlaceholder)
            known.Add(Files.Member);
        foreach (string name in disk.List(Root))
        {
            if (!known.Exists(each => IsWithin(each, Path.Combine(Root, name))))
                throw NotEmpty("data-dir", Root, $"it contains {name}");
        }
    }

    /// <summary>Begins with etcdutl's words.</summary>
    internal static CommandFailedException NotEmpty(string flag, string directory, string finding) =>
        new($"{flag} \"{directory}\" not empty or could not be read: {finding}");

    internal static bool IsWithin(string inner, string outer) =>
        Path.GetFullPath($"{inner}/").StartsWith(Path.GetFullPath($"{outer}/"), StringComparison.Ordinal);

    /// <summary>Creates the placeholder, whose lock keeps a second restore out.</summary>
    internal IFile LockPlaceholder()
    {
        IFile file = disk.Open(Files.Member, FileAccessMode.Create);
        if (file.TryLock() && file.IsAtPath)
            return file;
        file.Dispose();
        throw new CommandFailedException($"another process is restoring into {Root}; wait for it, or stop it");
    }

    private bool HasFiles(string folder) => disk.List(folder)
        .Where(name => name != LogCreation.LostAndFound)
        .Select(name => Path.Combine(folder, name))
        .Any(entry => !disk.DirectoryExists(entry) || HasFiles(entry));
}
