using System.CommandLine;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Grpc.Core;
using Kv.Backup;
using Kv.Ctl.Parsing;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The <c>archive undo</c> command, which gives the keys of a prefix their old values in a running cluster,
/// or brings back a Kubernetes namespace.</summary>
internal sealed class UndoCommand(JobCommand job, ArchiveSource source, TextWriter output)
{
    private const int ExitConflicts = 3;

    private readonly ClusterOptions _cluster = new();
    private readonly TargetOptions _targets = new();

    private readonly Option<string?> _prefix = new("--prefix")
    {
        Description = "the prefix of the keys, or of the API server if several have the namespace",
    };

    private readonly Option<string?> _namespace = new("--kubernetes-namespace")
    {
        Description = "bring back the objects of this namespace, by default as they were before its deletion",
    };

    private readonly Option<bool> _verbose = new("--verbose") { Description = "name each object of the namespace" };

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
            _prefix, _namespace, _match, _deletes, _verbose, _apply,
        };
        return job.DefineWithExit(source.AddTo(_cluster.AddTo(_targets.AddTo(command))), (parsed, stop) =>
            new WorkWatch(job.Error, TimeProvider.System).RunAsync(token => RunAsync(parsed, token), stop));
    }

    private static async Task<T> ExplainingAsync<T>(MemberSession session, Func<Task<T>> call, CancellationToken token)
    {
        try
        {
            return await call();
        }
        catch (RpcException fault) when (!token.IsCancellationRequested)
        {
            throw new CommandFailedException(fault.StatusCode == StatusCode.OutOfRange
                ? $"the cluster cannot be read at the revision of the listing ({fault.Status.Detail}); list the "
                    + "changes again"
                : session.Describe(fault));
        }
    }

    // The objects of a Kubernetes API server follow rules of their own, because controllers act on each write.
    private static async Task UndoPrefixAsync(
        KeyReader old, MemberSession session, UndoOptions options, UndoReport report, CancellationToken token)
    {
        (var live, var compared) = (KeyReader.Of(session, 0, token), KeyReader.Of(session, options.Revision, token));
        ControlPlaneUndo planes = await ControlPlaneUndo.FindAsync(options, old, live);
        await new PrefixUndo(old, session, options)
            .RunAsync(planes.TakeFromAsync(planes.Options.CompareAsync(old, compared)), report.Add, token);
        IReadOnlyList<LostObject> objects = await planes.PlanAsync();
        bool isComplete = false;
        try
        {
            if (options.Writes)
                await ObjectWriter.Of(old, session, token).WriteAsync(objects);
            isComplete = true;
        }
        finally
        {
            report.Add(objects.Where(each => isComplete || each.IsWritten));
        }

        if (planes.Planes is [_, _, ..] several)
            report.Note($"The prefix covers several control planes: {string.Join(", ", several.Select(PrefixOf))}");
        if (!report.HasKeys && !await HasKeysAsync(old) && !await HasKeysAsync(compared))
            report.Note("No key has this prefix, and none had it at that moment. Check the prefix.");

        static string PrefixOf(ControlPlane plane) => plane.Prefix;
        ValueTask<bool> HasKeysAsync(KeyReader store) =>
            store.ListAsync(options.Prefix, keysOnly: true).AnyAsync(token);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken token)
    {
        var report = new UndoReport(output, Environment.GetEnvironmentVariable(UndoReport.FormatVariable));
        long? applied = TargetOptions.ReadNumber(parsed, _apply, long.MaxValue);
        Func<ByteString, bool> isWanted = ReadFilter(parsed.GetValue(_match));
        bool isMomentNamed = _targets.Read(parsed, 0) is not { IsFixed: false, DeletedKey: null };
        string? space = ReadNamespace(parsed);
        if (space is null && !isMomentNamed)
            throw new CommandFailedException("name the moment with --to-time, --to-revision or --before-deletion-of");
        ClusterAccess access = _cluster.Read(parsed);
        (MemberSession first, Etcdserverpb.ResponseHeader header) = await MemberSession.OpenAsync(access, token);
        IReadOnlyList<ControlPlane> planes;
        using (first)
        {
            var store = KeyReader.Of(first, revision: 0, token);
            planes = space is null
                ? []
                : await ExplainingAsync(first, () => ControlPlane.FindAsync(store, parsed.GetValue(_prefix)), token);
        }

        RestoreTarget target = _targets.Read(parsed, header.ClusterId);
        if (space is not null && !isMomentNamed)
            target = ControlPlane.BeforeDeletion(target, planes, space);

        // Search for the deletion only up to the compared revision, so that --apply finds the same one as the listing.
        long known = Math.Min(applied ?? long.MaxValue, header.Revision);
        target = target with { ClusterRevision = known, DeletedBy = known };
        if (ArchiveSource.ReadEarlier() is { } earlier)
            target = target.In(earlier);
        long? compared = applied ?? (target.DeletedKey is null ? null : known);
        long revision = await source.TryOutAsync(parsed, async (folder, replay) =>
        {
            ArchiveReader archive = await source.OpenAsync(parsed, folder, target, access, token);
            report.Begin(await archive.ReplayAsync(target, replay, token));

            // Read the revision again: the cluster may have compacted the first one during the replay.
            (MemberSession session, header) = await MemberSession.OpenAsync(access, token);
            using (session)
            {
                var old = KeyReader.Of(replay.Store.Parts.Kv);
                long at = compared ?? header.Revision;
                return await ExplainingAsync(session, () => UndoAsync(old, session, at), token);
            }
        });
        report.End(revision, isWritten: applied is not null);
        return report.HasConflicts ? ExitConflicts : 0;

        async Task<long> UndoAsync(KeyReader old, MemberSession session, long at)
        {
            if (space is null)
            {
                var options = new UndoOptions(parsed.GetValue(_prefix)!.ToBytes(), at)
                {
                    IsWanted = isWanted,
                    DeletesNew = parsed.GetValue(_deletes),
                    Writes = applied is not null,
                };
                await UndoPrefixAsync(old, session, options, report, token);
                return at;
            }

            ControlPlane plane = await ControlPlane.ChooseAsync(planes, old, space);

            // The undo only creates objects, so it can plan from the present state. The revision of the listing would
            // miss a taken address, and an API server compacts it within minutes.
            var live = KeyReader.Of(session, revision: 0, token);
            IReadOnlyList<LostObject> plan = await NamespacePlan.ReadAsync(plane, space, old, live, isMomentNamed);
            if (applied is not null)
                await ObjectWriter.Of(old, session, token).WriteAsync(plan);
            report.Add(plane, plan, parsed.GetValue(_verbose));
            return at;
        }
    }

    /// <returns>Null if the undo is for a prefix.</returns>
    private string? ReadNamespace(ParseResult parsed) => parsed.GetValue(_namespace) switch
    {
        null when parsed.GetValue(_prefix) is null =>
            throw new CommandFailedException("name the keys with --prefix or --kubernetes-namespace"),
        null => null,
        _ when parsed.GetValue(_match) is not null || parsed.GetValue(_deletes) => throw new CommandFailedException(
            "--kubernetes-namespace selects the keys and deletes none, so it takes neither --match nor --delete-new"),
        var name when name == "" || !name.All(IsInNamespaceName) =>
            throw new CommandFailedException($"--kubernetes-namespace must be the name of a namespace, not '{name}'"),
        var name => name,
    };

    private static bool IsInNamespaceName(char character) =>
        char.IsAsciiLetterLower(character) || char.IsAsciiDigit(character) || character == '-';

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
