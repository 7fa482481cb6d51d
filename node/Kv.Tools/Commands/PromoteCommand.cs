using System.CommandLine;
using Kv.Backup;
using Kv.Files;
using Kv.Primitives;
using Kv.Store.Leases;
using Kv.Tools.DataFiles;

namespace Kv.Tools.Commands;

/// <summary>The <c>archive promote</c> command. The operator sets variables instead of flags, because its image may be
/// of an earlier release, which rejects unknown flags.</summary>
internal sealed class PromoteCommand(JobCommand job, IDisk disk)
{
    private const string SealedVariable = "KV_PROMOTE_SEALED";
    private const string WaitVariable = "KV_PROMOTE_LEASE_WAIT";
    private const string DefaultWait = "5m";

    private readonly MemberOptions _member = new(Environment.GetEnvironmentVariable);

    private readonly Option<string?> _seal = new("--seal")
    {
        Description = "the ID of the source's seal, which the standby must match; the revision is kept",
    };

    private readonly Option<bool> _force = new("--force")
    {
        Description = "promote without a seal, and lose what was not replayed; the revision is raised",
    };

    private readonly Option<bool> _sealed = new("--sealed")
    {
        Description = $"start under a new seal, to lift once the cluster is ready (default: ${SealedVariable})",
    };

    private readonly Option<string?> _wait = new("--lease-wait")
    {
        Description = "with --seal: the least time that a lease waits for its first renewal; 0 for none "
            + $"(default: ${WaitVariable}, or {DefaultWait})",
    };

    public Command Build()
    {
        var command = new Command("promote", "Turns a stopped standby into a data directory")
        {
            _seal, _force, _sealed, _wait,
        };
        return job.DefineWatched(_member.AddTo(command), RunAsync);
    }

    private async Task<string> RunAsync(ParseResult parsed, CancellationToken token)
    {
        RestoreOptions options = ReadOptions(parsed);

        // A pod runs this at every start.
        var data = new DataDirectory(disk, options.DataDirectory);
        if (data.HoldsMember && _member.HasMarkerFlag(parsed))
        {
            return StandbyPromotion.FindResult(disk, options.DataDirectory)
                ?? $"{options.DataDirectory} holds a member: nothing to promote";
        }

        data.RequireNoMember();
        IDisk owned = OwnerKeepingDisk.For(disk, options.DataDirectory);
        using var directory = new StandbyDirectory(owned, options.DataDirectory);
        directory.RequireRecord(); // before the lock creates any file
        await directory.LockAsync(job.Error, token);
        if (parsed.GetValue(_force))
            options = WithUnusedRevision(options, directory.RequireRecord().Status);
        string result =
            new StandbyPromotion(owned, directory, DiskSpaceCheck.FreeBytesAt).Run(options, parsed.GetValue(_seal));
        if (!_member.HasMarkerFlag(parsed))
            directory.Delete();
        return result;
    }

    // The source's clients may have seen revisions that the standby has not replayed.
    private static RestoreOptions WithUnusedRevision(RestoreOptions options, StandbyStatus standby)
    {
        long replayed = standby.Revision ?? 0;
        if (options.RevisionAfter(replayed) is not null)
            return options;
        TimeSpan age = (ArchiveTime.Now(TimeProvider.System) - standby.AsOf) ?? TimeSpan.Zero;
        return options with { MinRevision = UnusedRevision.Above(replayed, age, options) };
    }

    private RestoreOptions ReadOptions(ParseResult parsed)
    {
        RestoreOptions options = _member.Read(parsed);
        bool isForced = parsed.GetValue(_force);
        if (isForced != parsed.GetValue(_seal) is null)
            throw new CommandFailedException("pass either --seal or --force");
        bool raises = options.BumpRevision > 0 || options.MinRevision > 0;
        if (isForced ? options.KeepsRevision : raises)
            throw new CommandFailedException("--seal always keeps the revision, and --force always raises it");
        if (isForced && parsed.GetValue(_wait) is not null)
            throw new CommandFailedException($"{_wait.Name} works only with --seal");
        return options with { StartsSealed = ReadSealed(parsed), LeaseWaitSeconds = isForced ? 0 : ReadWait(parsed) };
    }

    private bool ReadSealed(ParseResult parsed) => parsed.GetValue(_sealed) || Variable(SealedVariable) switch
    {
        null or "false" => false,
        "true" => true,
        var text => throw new CommandFailedException($"{SealedVariable} must be true or false, not '{text}'"),
    };

    private long ReadWait(ParseResult parsed)
    {
        string text = parsed.GetValue(_wait) ?? Variable(WaitVariable) ?? DefaultWait;
        return TimeText.ParseSpan(text) is { TotalSeconds: >= 0 and <= LeaseStore.TtlMax } wait
            ? (long)Math.Ceiling(wait.TotalSeconds)
            : throw new CommandFailedException(
                $"{_wait.Name} or {WaitVariable} must be a duration, such as {DefaultWait}, not '{text}'");
    }

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
