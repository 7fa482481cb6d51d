using System.CommandLine;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Kv.Backup;
using Kv.Ctl.Parsing;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The <c>archive undo</c> command, which gives the keys of a prefix their old values in a running cluster.
/// </summary>
internal sealed class UndoCommand(JobCommand job, ArchiveSource source, TextWriter output)
{
    private const int ExitConflicts = 3;

    private readonly ClusterOptions _cluster = new();
    private readonly TargetOptions _targets = new();

    private readonly Option<string> _prefix = new("--prefix")
    {
        Description = "the prefix of the keys",
        Required = true,
    };

    private readonly Option<string?> _match = new("--match")
    {
        Description = "only keys in which this regular expression is found",
    };

    private readonly Option<bool> _deletes = new("--delete-new")
    {
        Description = "also delete keys that did not exist at that moment",
    };

    private readonly Option<string?> _apply = new("--apply")
    {
        Description = "write the changes that were listed at this revision; without it, they are only listed",
    };

    public Command Build()
    {
        var command = new Command("undo", "Gives the keys of a prefix their earlier values in a running cluster")
        {
            _prefix, _match, _deletes, _apply,
        };
        return job.DefineWithExit(source.AddTo(_cluster.AddTo(_targets.AddTo(command))), (parsed, stop) =>
            new WorkWatch(job.Error, TimeProvider.System).RunAsync(token => RunAsync(parsed, token), stop));
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken token)
    {
        var report = new UndoReport(output, Environment.GetEnvironmentVariable(UndoReport.FormatVariable));
        long? applied = TargetOptions.ReadNumber(parsed, _apply, long.MaxValue);
        Func<ByteString, bool> isWanted = ReadFilter(parsed.GetValue(_match));
        if (_targets.Read(parsed, 0) is { Time: null, Revision: null, Index: null, DeletedKey: null })
            throw new CommandFailedException("name the moment with --to-time, --to-revision or --before-deletion-of");
        ClusterAccess access = _cluster.Read(parsed);
        (MemberSession first, Etcdserverpb.ResponseHeader header) = await MemberSession.OpenAsync(access, token);
        first.Dispose();

        // Search for the deletion only up to the compared revision, so that --apply finds the same one as the listing.
        RestoreTarget target = _targets.Read(parsed, header.ClusterId);
        long known = Math.Min(applied ?? long.MaxValue, header.Revision);
        target = target with { ClusterRevision = known, DeletedBy = known };
        if (ArchiveSource.ReadEarlier() is { } earlier)
            target = target.In(earlier);
        long? compared = applied ?? (target.DeletedKey is null ? null : known);
        long revision = await source.TryOutAsync(parsed, async (folder, replay) =>
        {
            ArchiveReader archive = await source.OpenAsync(parsed, folder, target, access, token);
            RestorePoint point = await archive.ReplayAsync(target, replay, token);
            report.Begin(point);

            // Read the revision again: the cluster may have compacted the first one during the replay.
            (MemberSession session, header) = await MemberSession.OpenAsync(access, token);
            using (session)
            {
                var options = new UndoOptions(parsed.GetRequiredValue(_prefix).ToBytes(), compared ?? header.Revision)
                {
                    IsWanted = isWanted,
                    DeletesNew = parsed.GetValue(_deletes),
                    Writes = applied is not null,
                };
                await new PrefixUndo(replay.Store.Parts.Kv, session, options).RunAsync(report.Add, token);
                return options.Revision;
            }
        });
        report.End(revision, isWritten: applied is not null);
        return report.HasConflicts ? ExitConflicts : 0;
    }

    private static Func<ByteString, bool> ReadFilter(string? pattern)
    {
        try
        {
            var filter = new Regex(pattern ?? "", RegexOptions.CultureInvariant);
            return key => filter.IsMatch(key.ToText());
        }
        catch (ArgumentException fault)
        {
            throw new CommandFailedException($"--match: {fault.Message}");
        }
    }
}
