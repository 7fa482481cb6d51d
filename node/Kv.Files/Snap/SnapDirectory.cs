using System.Globalization;
using Kv.Files.Log;

namespace Kv.Files.Snap;

/// <summary>The <c>.snap</c> files of a member, named <c>{term}-{index}.snap</c>, 16 hexadecimal digits each, so that
/// the newest has the greatest name.</summary>
public static class SnapDirectory
{
    private const string Suffix = ".snap";
    private const int NameLength = 16 + 1 + 16 + 5;

    /// <summary>Writes a file atomically and durably. A crash may leave a <c>tmp*</c> file, which the next start
    /// deletes.</summary>
    public static void Save(IDisk disk, string directory, SnapFile snap, ISnapObserver? observer = null)
    {
        observer?.OnSaving();
        byte[] bytes = snap.Encode();
        observer?.OnEncoded();
        string name = Name(snap.Term, snap.Index);
        string beginning = Path.Combine(directory, "tmp." + name);
        using (IFile file = disk.Open(beginning, FileAccessMode.Create))
        {
            file.Write(0, bytes);
            observer?.OnSyncing();
            file.Sync();
            observer?.OnSynced();
        }

        disk.Rename(beginning, Path.Combine(directory, name));
        disk.SyncDirectory(directory);
        observer?.OnSaved();
    }

    /// <summary>The path of the file for a WAL snapshot. The file may not exist.</summary>
    public static string PathOf(string directory, in LogSnapshot snapshot) =>
        Path.Combine(directory, Name(snapshot.Term, snapshot.Index));

    /// <summary>Reads one file. If it is damaged, returns null and sets <paramref name="fault"/>.</summary>
    public static SnapFile? Load(IDisk disk, string path, out string fault)
    {
        using IFile file = disk.Open(path, FileAccessMode.Read);
        byte[] bytes = new byte[file.Length];
        try
        {
            file.Read(0, bytes);
        }
        catch (IOException error) when (LinuxCalls.IsBadSector(error))
        {
            fault = error.Message;
            return null;
        }

        return SnapFile.Decode(bytes, out fault);
    }

    /// <summary>Deletes the oldest files until <paramref name="keep"/> are left; returns how many.</summary>
    public static int Purge(IDisk disk, string directory, int keep)
    {
        IReadOnlyList<string> names = Names(disk, directory);
        int surplus = Math.Max(0, names.Count - keep);
        for (int i = 0; i < surplus; i++)
            disk.DeleteFile(Path.Combine(directory, names[i]));
        return surplus;
    }

    /// <summary>The files' names, oldest first.</summary>
    public static IReadOnlyList<string> Names(IDisk disk, string directory) =>
        [.. disk.List(directory).Where(IsName)];

    private static string Name(ulong term, ulong index) => $"{term:x16}-{index:x16}{Suffix}";

    private static bool IsName(string name) =>
        name.Length == NameLength
        && name.EndsWith(Suffix, StringComparison.Ordinal)
        && name[16] == '-'
        && ulong.TryParse(name.AsSpan(0, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out _)
        && ulong.TryParse(name.AsSpan(17, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out _);
}
