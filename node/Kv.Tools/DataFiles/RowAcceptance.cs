using Kv.Files;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Tools.DataFiles;

/// <summary>Gives a database file the checksum of the rows that it has now. Only a meta page is written. A file whose
/// tree is damaged is refused.</summary>
internal static class RowAcceptance
{
    /// <param name="path">A data directory or a file.</param>
    /// <returns>A message for the user that says what was done.</returns>
    public static string Run(IDisk disk, string path)
    {
        MemberFiles? files = disk.DirectoryExists(path) ? new MemberFiles(path) : null;
        string file = files?.PageFile ?? path;
        UserFile.RequireDatabase(disk, "open", file);
        MemberMarks? marks = files is null ? null : new MemberMarks(disk, files);
        if (marks?.ReadDamage() is null && IsSound(disk, file))
            return $"{file} has no known damage: nothing to accept";

        try
        {
            using var pages = PageFile.Open(disk, file, new PageFileOptions { AcceptsRows = true });
            using WriteTransaction write = pages.BeginWrite();
            write.Commit();
        }
        catch (CorruptDataException damage)
        {
            throw new CommandFailedException(
                $"cannot accept a file whose structure is damaged: {damage.Message}. Use another member's data, the "
                + "archive or a snapshot");
        }

        marks?.ClearDamage();
        return $"accepted the rows of {file}; some may be wrong"
            + (files is null ? ". To restore it, add --skip-hash-check" : "");
    }

    private static bool IsSound(IDisk disk, string file)
    {
        try
        {
            using var pages = PageFile.Open(disk, file, new PageFileOptions { ReadOnly = true });
            return pages.Verify().IsClean;
        }
        catch (CorruptDataException)
        {
            return false;
        }
    }
}
