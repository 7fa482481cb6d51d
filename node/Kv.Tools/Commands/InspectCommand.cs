using System.CommandLine;
using Kv.Backup;

namespace Kv.Tools.Commands;

/// <summary>The <c>archive inspect</c> command, which tells whether an empty cluster may begin in a folder.</summary>
internal static class InspectCommand
{
    public static Command Build(JobCommand job, ArchiveSource source, IBackupFormats? formats)
    {
        var command = new Command("inspect", "Prints the newest write in an archive, and whether it has a mark")
        {
            source.Encoding.Recipients,
        };
        return job.DefineWatched(source.AddTo(command, replays: false, readsPast: false), (parsed, token) =>
        {
            var options = new ArchiverOptions
            {
                Formats = formats,
                Recipients = ArchiverOptions.JoinRecipients(source.Encoding.ReadRecipients(parsed)),
            };
            return source.UseAsync(parsed, writes: false, present => source.ReadAsync(
                parsed, async folder => SnapshotJson.Of(await FolderPast.ReadAsync(folder, present, options, token))));
        });
    }
}
