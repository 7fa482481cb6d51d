using System.Globalization;
using System.Text;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;

namespace Kv.Replication;

/// <summary>The evidence against a member's files.</summary>
public enum DamageKind
{
    /// <summary>The file is missing, or what was read from it is invalid or does not fit the WAL.</summary>
    Rows,

    /// <summary>The disk failed a read, or differed from the page cache. No wrong row has been used.</summary>
    Disk,

    /// <summary>The file passes its checks, but most voters have other data.</summary>
    Outvoted,

    /// <summary>The WAL is damaged or lacks entries, so the member may have forgotten what it has promised.</summary>
    Log,
}

/// <summary>Why a member's database file is out of service.</summary>
/// <param name="Finding">A description for people. No decision depends on it.</param>
public sealed record DatabaseDamage(string Finding, DamageKind Kind = DamageKind.Rows)
{
    /// <summary>The IDs of the majority whose hash differs. Empty if the member detected the damage itself.</summary>
    public IReadOnlyList<ulong> OutvotedBy { get; private init; } = [];

    /// <summary>Whether a person or a replaced file has vouched for the WAL, so that a copy needs no barrier.</summary>
    public bool IsLogTrusted { get; private init; }

    /// <summary>Whether the database has entries that the cluster lacks, so that no copy may replace it.</summary>
    public bool IsAhead { get; init; }

    public static DatabaseDamage WithTrustedLog(string finding) =>
        new(finding, DamageKind.Disk) { IsLogTrusted = true };

    public static DatabaseDamage Of(CorruptDataException damage) =>
        new(damage.Cause, damage.MayBeCached ? DamageKind.Disk : DamageKind.Rows);

    public static DatabaseDamage AtStart(CorruptDataException damage) =>
        damage.Part is DamagedPart.Log or DamagedPart.Segment ? new(damage.Cause, DamageKind.Log) : Of(damage);

    /// <summary>Returns the damage behind a fault, or null if no repair could help.</summary>
    public static CorruptDataException? Behind(Exception fault) => fault switch
    {
        UnreadablePageException unreadable => unreadable.Damage,
        CorruptDataException { Part: not DamagedPart.Other } damage => damage,
        _ => null,
    };

    public static DatabaseDamage Outvoted(string finding, IReadOnlyList<ulong> majority) =>
        new(finding, DamageKind.Outvoted) { OutvotedBy = majority };
}

/// <summary>Marker files that record whether a member's database is damaged or an unconfirmed copy. Thread-safe.
/// <code>
/// member/damaged              line 1: "rows", "disk", "log", "trusted-log", "ahead", or "outvoted" and IDs
///                             line 2: the finding
/// member/unconfirmed-INDEX    empty; the file came from a peer at that index, and has not been compared since
/// </code></summary>
public sealed class MemberMarks(IDisk disk, MemberFiles files)
{
    private const string CopyPrefix = "unconfirmed-";
    private const int DamageBytesMax = 4096;

    private static readonly Lock Changing = new();

    /// <summary>Whether the database is an unconfirmed copy of a peer's. It may share that peer's damage, so its hash
    /// does not count as an independent vote. Also true if the marker files cannot be read.</summary>
    public bool IsCopy
    {
        get
        {
            try
            {
                return Copies().Any();
            }
            catch (IOException)
            {
                return true;
            }
        }
    }

    /// <summary>Call before the copy can become the database file.</summary>
    public void MarkCopy(ulong index)
    {
        lock (Changing)
        {
            CopyMark[] earlier = [.. Copies()];
            if (earlier.Any(mark => mark.Index > index))
                return;
            disk.Open(Path.Combine(files.Member, $"{CopyPrefix}{index:x16}"), FileAccessMode.Create).Dispose();
            disk.SyncDirectory(files.Member);
            foreach ((string path, _) in earlier.Where(mark => mark.Index < index))
                disk.DeleteFile(path);
        }
    }

    /// <param name="applied">The applied index before the hash that the others confirmed was computed.</param>
    public void ConfirmCopy(ulong applied)
    {
        try
        {
            lock (Changing)
            {
                foreach ((string path, _) in Copies().Where(mark => mark.Index <= applied))
                    disk.DeleteFile(path);
            }
        }
        catch (IOException)
        {
            // The mark stays, so the comparison is repeated.
        }
    }

    public void MarkDamage(DatabaseDamage damage)
    {
        string kind = damage switch
        {
            { Kind: DamageKind.Outvoted } => $"outvoted {string.Join(' ', damage.OutvotedBy.Select(id => $"{id:x}"))}",
            { Kind: DamageKind.Log } => damage.IsAhead ? "ahead" : "log",
            { Kind: DamageKind.Disk } => damage.IsLogTrusted ? "trusted-log" : "disk",
            _ => "rows",
        };
        string unfinished = files.DamageMark + ".tmp";
        using (IFile file = disk.Open(unfinished, FileAccessMode.Create))
        {
            file.Write(0, Encoding.UTF8.GetBytes($"{kind}\n{damage.Finding}\n"));
            file.Sync();
        }

        disk.Rename(unfinished, files.DamageMark);
        disk.SyncDirectory(files.Member);
        if (damage.Kind == DamageKind.Log)
            LogFence.Raise(disk, files.Log);
    }

    public DatabaseDamage? ReadDamage()
    {
        if (!disk.FileExists(files.DamageMark))
            return null;
        using IFile file = disk.Open(files.DamageMark, FileAccessMode.Read);
        byte[] bytes = new byte[DamageBytesMax];
        string[] lines = Encoding.UTF8.GetString(bytes, 0, file.Read(0, bytes)).Split('\n', 2);
        string[] words = lines[0].Split(' ');
        string finding = lines is [_, { Length: > 0 } text] ? text.Trim() : "no finding is recorded";
        return words switch
        {
            [_, _, ..] => DatabaseDamage.Outvoted(finding, Array.ConvertAll(words[1..], ParseNumber)),
            ["log" or "ahead"] => new(finding, DamageKind.Log) { IsAhead = words[0] == "ahead" },
            ["trusted-log"] => DatabaseDamage.WithTrustedLog(finding),
            ["disk"] => new(finding, DamageKind.Disk),
            _ => new(finding),
        };
    }

    /// <exception cref="CorruptDataException">The database file is marked as damaged.</exception>
    public void RequireUndamaged()
    {
        if (ReadDamage() is { } damage)
        {
            CorruptDataException.Throw(
                damage.Kind == DamageKind.Log ? DamagedPart.Log : DamagedPart.Database,
                damage.Kind == DamageKind.Log ? files.Log : files.PageFile,
                $"{FindingOf(damage)} (recorded in {files.DamageMark})");
        }

        string FindingOf(DatabaseDamage damage) => damage.Finding.StartsWith(files.PageFile, StringComparison.Ordinal)
            ? damage.Finding[files.PageFile.Length..].TrimStart(':', ',', ' ')
            : damage.Finding;
    }

    public void ClearDamage()
    {
        LogFence.Remove(disk, files.Log);
        if (!disk.FileExists(files.DamageMark))
            return;
        disk.DeleteFile(files.DamageMark);
        disk.SyncDirectory(files.Member);
    }

    private IEnumerable<CopyMark> Copies() => disk.List(files.Member)
        .Where(static name => name.StartsWith(CopyPrefix, StringComparison.Ordinal))
        .Select(name => new CopyMark(Path.Combine(files.Member, name), ParseNumber(name[CopyPrefix.Length..])));

    // Malformed text yields 0, which is harmless: no member has that ID, and any comparison confirms a copy at index 0.
    private static ulong ParseNumber(string text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong number)
            ? number
            : 0;

    // Not a struct: a query that selects a new value type adds hundreds of kilobytes to the native program.
    private sealed record CopyMark(string Path, ulong Index);
}
