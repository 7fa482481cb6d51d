using System.CommandLine;
using Kv.Backup;
using Kv.Ctl.Formats;
using Kv.Files;
using Kv.Primitives;
using Kv.Tools.DataFiles;

namespace Kv.Tools.Commands;

/// <summary>Creates the subcommands of <c>archive</c>.</summary>
/// <param name="print">Prints a table in the format that the user chose, and returns the exit code.</param>
public delegate IEnumerable<Command> ArchiveCommandFactory(
    IDisk disk,
    IBackupFormats? formats,
    TextWriter output,
    TextWriter error,
    Func<ParseResult, ResultTable, int> print);

/// <summary>The commands that list, restore and verify an archive.</summary>
public sealed class ArchiveCommands
{
    private readonly MemberOptions _member = new(Environment.GetEnvironmentVariable);

    private readonly Option<string?> _newRevision = new("--new-revision")
    {
        Description = "the revision with which the cluster begins (default: far above all revisions in the archive; "
            + "--bump-revision 0 keeps the revision and its history)",
    };

    private readonly JobCommand _job;
    private readonly IDisk _disk;
    private readonly ArchiveSource _source;

    private ArchiveCommands(JobCommand job, IDisk disk, IBackupFormats? formats) =>
        (_job, _disk, _source) = (job, disk, new ArchiveSource(disk, formats));

    /// <summary>These commands, with <c>run</c>, <c>undo</c>, <c>history</c> and those of a standby.</summary>
    public static ArchiveCommandFactory All => (disk, formats, output, error, print) =>
    {
        var job = new JobCommand(output, error);
        var reading = new ArchiveCommands(job, disk, formats);
        return
        [
            new ArchiveRunCommand(job, formats).Build(), reading.List(print), reading.Restore(),
            reading.Verify(), new UndoCommand(job, new ArchiveSource(disk, formats), output).Build(),
            new HistoryCommand(job, new ArchiveSource(disk, formats), error, print).Build(),
            .. new StandbyCommands(job, disk, new ArchiveSource(disk, formats), formats).Build(),
            new LostWritesCommand(job, new ArchiveSource(disk, formats), print).Build(),
            InspectCommand.Build(job, new ArchiveSource(disk, formats), formats),
        ];
    };

    private Command List(Func<ParseResult, ResultTable, int> print)
    {
        var command = new Command("list", "Lists the timelines of an archive, and what can be restored from each");
        _source.AddTo(command, replays: false);
        return _job.DefineWithExit(command, async (parsed, cancellationToken) =>
        {
            // The reading fails if a file is hidden or damaged. Only otherwise may the folder be the wrong one.
            (int exit, bool isEmpty) =
                await _source.ReadAsync(parsed, folder => ListAsync(parsed, folder, cancellationToken));
            if (isEmpty && !_job.IsRepeatable(parsed))
            {
                await _job.Error.WriteLineAsync(
                    "found nothing to restore in this folder; check --from", CancellationToken.None);
            }

            return exit;
        });

        async Task<(int Exit, bool IsEmpty)> ListAsync(
            ParseResult parsed, ArchiveFolder folder, CancellationToken cancellationToken)
        {
            List<TimelineWindow> parts = [];
            ArchiveReader archive = await ArchiveReader.OpenAsync(folder, cancellationToken);
            foreach (TimelineWindow window in archive.Windows)
                parts.AddRange(await window.SplitAsync(folder, cancellationToken));
            int exit = print(parsed, TableOf(parts));
            ArchiveDamagedException? damage = archive.Windows.Select(each => each.Damage ?? each.Loss)
                .Append(archive.Contents.NewestLoss).LastOrDefault(each => each is not null);
            if (damage is not null)
                throw damage;
            AsOfOption.Warn(folder.Store, _job.Error);
            return (exit, parts.Count == 0);
        }
    }

    private Command Restore()
    {
        var targets = new TargetOptions();
        var dry = new Option<bool>("--dry-run")
        {
            Description = "replay the log in the scratch directory, and only print the moment that it reaches",
        };
        var cluster = new ClusterOptions("to check that the archive has caught up");
        var command = new Command("restore", "Creates a data directory with the state at a moment, or the latest")
        {
            dry, _newRevision,
        };
        _source.AddTo(cluster.AddTo(_member.AddTo(targets.AddTo(command))));
        return _job.DefineWatched(command, async (parsed, token) =>
        {
            ClusterAccess access = cluster.Read(parsed);
            RestoreTarget target = await ArchiveSource.AskAsync(access, targets.Read(parsed, access.ClusterId), token);
            if (!parsed.GetValue(dry))
                return await RestoreAsync(parsed, target, access, token);
            return SnapshotJson.Of(await _source.TryOutAsync(parsed, async (folder, replay) =>
                await (await _source.OpenAsync(parsed, folder, target, access, token))
                    .ReplayAsync(target, replay, token)));
        });
    }

    private Command Verify()
    {
        var cluster = new ClusterOptions();
        var command = new Command("verify", "Restores an archive and compares its hash with the running cluster's");
        return _job.DefineWatched(_source.AddTo(cluster.AddTo(command), readsPast: false), async (parsed, token) =>
        {
            ThreadPriorities.LowerProcessPriority();
            ClusterAccess access = cluster.Read(parsed);
            TimeSpan limit = _source.ReadWait(parsed);
            return SnapshotJson.Of(await _source.TryOutAsync(parsed, async (folder, replay) =>
            {
                var verifier = new ArchiveVerifier(folder, access) { WaitLimit = limit };
                RestorePoint point = await verifier.RunAsync(replay, token);
                AsOfOption.Warn(folder.Store, _job.Error);
                return point;
            }));
        });
    }

    private async Task<string> RestoreAsync(
        ParseResult parsed, RestoreTarget target, ClusterAccess access, CancellationToken token)
    {
        RestoreOptions options = _member.Read(parsed);
        long? named = TargetOptions.ReadNumber(parsed, _newRevision, RestoredRevision.MinMax);
        if (named is not null && _member.HasBumpFlag(parsed))
            throw new CommandFailedException("give only one of --new-revision and --bump-revision");
        _member.RequireNoMarker(parsed, options);

        // Open the store only if there is something to restore, so that a restarted member does not depend on it.
        // Any run but a pod's must fail on a member, or the user would mistake the old data for the restored data.
        var data = new DataDirectory(_disk, options.DataDirectory);
        if (!_member.HasMarkerFlag(parsed))
            data.RequireNoMember();
        if (data.HoldsMember)
        {
            return RestoreOrigin.FindResult(_disk, options.DataDirectory)
                ?? $"{options.DataDirectory} holds a member: nothing to restore";
        }

        IDisk owned = OwnerKeepingDisk.For(_disk, options.DataDirectory);
        SnapshotDecoding decoding = _source.Encoding.CreateDecoding(parsed);
        var restore = new SnapshotRestore(owned, options) { Warnings = _job.Error };
        (string result, string outcome) = ("", "");
        await restore.RunAsync(file => _source.ReadAsync(parsed, async folder =>
        {
            ArchiveReader archive = await _source.OpenAsync(parsed, folder, target, access, token);
            using var replay = new Replay(folder, decoding, owned, file) { Fetching = restore.MakeRoom };
            RestorePoint point = await archive.ReplayAsync(target, replay, token);
            result = SnapshotJson.Of(point);
            RestoreOptions chosen = new RestoredCluster(archive, point, options) { NamedRevision = named }.Decide();
            long revision = Math.Max(chosen.MinRevision, point.Revision);
            outcome = $"the restored cluster {chosen.ClusterId:x} begins at revision {revision}";
            return new ReplayedFile(replay.SourceSize) { Origin = archive.OriginOf(point, result), Options = chosen };
        }));
        await _job.Error.WriteLineAsync(outcome, CancellationToken.None);
        return result;
    }

    private static ResultTable TableOf(IEnumerable<TimelineWindow> windows) => new(
        [
            new("timeline", "Timeline", "timeline"), new("cluster ID", "Cluster ID", "clusterId"),
            new("cause", "Cause", "cause"), new("from", "From", "from"), new("until", "Until", "until"),
            new("from revision", "From revision", "fromRevision"),
            new("until revision", "Until revision", "untilRevision"), new("bases", "Bases", "bases"),
        ],
        [
            .. windows.Select(each => new Cell[]
            {
                new(each.Timeline.Number), new(each.Timeline.Record!.ClusterId), new($"{each.Timeline.Record.Cause}"),
                new(ArchiveTime.ToText(each.WholeFrom)), new(ArchiveTime.ToText(each.Until.Time)),
                new(each.Whole[0].Revision), new(each.Until.Revision), new(each.Whole.Count),
            }),
        ],
        IsList: true);
}
