using System.CommandLine;
using System.Text.RegularExpressions;
using Kv.Backup;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The commands that write, verify and delete snapshots, run by the operator's Jobs or by hand. They have
/// no counterpart in <c>etcdutl</c>, which never contacts running members.</summary>
/// <param name="formats">Null in kv-node.</param>
internal sealed class SnapshotCommands(JobCommand job, IBackupFormats? formats, bool lowersPriority)
{
    /// <summary>A variable, because the operator also runs earlier images, which would reject a flag.</summary>
    private const string LockIsResult = "KV_SNAPSHOT_LOCK_IS_RESULT";

    /// <summary>Scripts and earlier operators take every success for a verified snapshot.</summary>
    private const string UnconfirmedIsResult = "KV_SNAPSHOT_UNCONFIRMED_IS_RESULT";

    private readonly StoreOptions _store = new();
    private readonly AsOfOption _asOf = new();

    private readonly Option<string> _to = new("--to")
    {
        Description = $"a new name for the snapshot: {StoreLocation.Forms}",
        Required = true,
    };

    private readonly Option<string> _owner = new("--owner")
    {
        Description = "ID of the snapshot's owner; a snapshot with a different owner is never overwritten or deleted",
        Required = true,
    };

    public Command Take()
    {
        var cluster = new ClusterOptions();
        var encoding = new EncodingOptions(formats);
        var scratch = new Option<string>("--scratch")
        {
            Description = "directory for the notes of the verification, if they exceed 64 MiB",
            DefaultValueFactory = _ => Path.GetTempPath(),
        };
        var command = new Command("take", "Takes a verified snapshot of a running cluster")
        {
            _to, _owner, scratch, encoding.Compress, encoding.Recipients,
        };
        return job.DefineWatched(_store.AddTo(cluster.AddTo(command)), async (parsed, cancellationToken) =>
        {
            // Lower the CPU priority, because a latency-sensitive member may run on the same machine.
            if (lowersPriority)
                ThreadPriorities.LowerProcessPriority();
            var options = new TakeOptions(cluster.Read(parsed))
            {
                OwnerUid = ReadOwner(parsed),
                Log = job.Error,
                ScratchFolder = parsed.GetRequiredValue(scratch),
                Recipients = encoding.ReadRecipients(parsed),
                Encoder = encoding.CreateEncoder(parsed),
            };
            if (options.Recipients.Count == 0 && options.Endpoints.Count > 0
                && parsed.GetRequiredValue(_to).EndsWith(".age", StringComparison.Ordinal))
            {
                throw new CommandFailedException("a file whose name ends with .age needs --recipient");
            }

            using IObjectStore store = Open(parsed, _to, _store, out SnapshotStorage storage);
            if (!job.IsRepeatable(parsed))
                await RequireFreeAsync(storage, options.OwnerUid, cancellationToken);
            TakenSnapshot taken = await new SnapshotTaker(storage, options).RunAsync(cancellationToken);
            if (taken.Endpoint is null)
            {
                await job.Error.WriteLineAsync(
                    $"{taken.Location} is from an earlier attempt; nothing new was stored", CancellationToken.None);
            }

            return ResultOf(taken);
        });
    }

    public Command Copy()
    {
        var from = new Option<string>("--from") { Description = "location of the snapshot", Required = true };
        var sourceOptions = new StoreOptions("from");
        var command = new Command("copy", "Copies a snapshot to another location and verifies the copy")
        {
            from, _to, _owner, _asOf,
        };
        return DefineReading(_store.AddTo(command), from, sourceOptions, async (parsed, source, cancellationToken) =>
        {
            using IObjectStore second = Open(parsed, _to, _store, out SnapshotStorage target);
            if (!job.IsRepeatable(parsed))
                await RequireFreeOrSameAsync(source, target, ReadOwner(parsed), cancellationToken);
            return ResultOf(await SnapshotCopier.RunAsync(source, target, ReadOwner(parsed), cancellationToken));
        });
    }

    public Command Verify()
    {
        var at = new Option<string>("--at") { Description = "location of the snapshot", Required = true };
        var owner = new Option<string?>("--owner") { Description = "fail unless the snapshot has this owner" };
        var command = new Command("verify", "Compares a stored snapshot with the checksum in its label")
        {
            at, owner, _asOf,
        };
        return DefineReading(command, at, _store, async (parsed, storage, cancellationToken) =>
        {
            TakenSnapshot found = await storage.VerifyAsync(parsed.GetValue(owner), cancellationToken);
            return job.IsRepeatable(parsed) ? SnapshotJson.Of(found) : ResultOf(found);
        });
    }

    public Command Delete()
    {
        var at = new Option<string>("--at") { Description = "location of the snapshot", Required = true };
        var command = new Command("delete", "Deletes a snapshot if it belongs to the given owner") { at, _owner };
        return job.Define(_store.AddTo(command), async (parsed, cancellationToken) =>
        {
            using IObjectStore store = Open(parsed, at, _store, out SnapshotStorage storage);
            if (!job.IsRepeatable(parsed) && await storage.FindAsync(cancellationToken) is null)
                await job.Error.WriteLineAsync($"there is no snapshot at {storage.Location}", CancellationToken.None);
            try
            {
                if (await storage.DeleteAsync(ReadOwner(parsed), cancellationToken))
                    return "{}";
                string reason = $"{storage.Location} is not known to belong to this owner";
                return job.IsRepeatable(parsed)
                    ? SnapshotJson.Of(new SnapshotKept(reason))
                    : throw new CommandFailedException($"{reason}, so it was not deleted; check --owner");
            }
            catch (ObjectLockedException locked) when (Environment.GetEnvironmentVariable(LockIsResult) == "true")
            {
                return SnapshotJson.Of(new SnapshotLock(Locked: true, locked.Until));
            }
        });
    }

    private Command DefineReading(
        Command command,
        Option<string> url,
        StoreOptions options,
        Func<ParseResult, SnapshotStorage, CancellationToken, Task<string>> run) =>
        job.DefineWatched(options.AddTo(command), (parsed, token) =>
        {
            var location = StoreLocation.OfFile(parsed.GetRequiredValue(url));
            return _asOf.ReadAsync(parsed, location, options, formats, async store =>
            {
                // A KvSnapshot may have the name of a deleted one, and it has no field to accept that.
                var storage = new SnapshotStorage(store, location.Key);
                if (!job.IsRepeatable(parsed))
                    storage.RequireOriginal(await storage.GetAsync(token));
                string result = await run(parsed, storage, token);
                AsOfOption.Warn(store, job.Error);
                return result;
            });
        });

    private static async Task RequireFreeAsync(SnapshotStorage target, string owner, CancellationToken token)
    {
        if (await target.FindOwnAsync(owner, token) is { Label: { } earlier })
            throw NameInUse(target, earlier);
    }

    private static async Task RequireFreeOrSameAsync(
        SnapshotStorage source, SnapshotStorage target, string owner, CancellationToken token)
    {
        if (await target.FindOwnAsync(owner, token) is not { Label: { } earlier })
            return;
        StoredSnapshotInfo original = await source.GetAsync(token);
        if (original.Label?.Sha256 != earlier.Sha256)
            throw NameInUse(target, earlier);
    }

    private static CommandFailedException NameInUse(SnapshotStorage target, SnapshotLabel earlier) => new(
        $"{target.Location} already holds a snapshot of revision {earlier.Revision}, so nothing was stored. A "
        + "snapshot is never replaced: use a new name, and delete the old snapshot afterwards");

    private static string ResultOf(TakenSnapshot taken) =>
        taken.Verified || Environment.GetEnvironmentVariable(UnconfirmedIsResult) == "true"
            ? SnapshotJson.Of(taken)
            : throw new CommandFailedException(
                $"{taken.Location} is whole and was kept, but no member has confirmed its hash; take another "
                + "snapshot under a new name");

    private IObjectStore Open(ParseResult parsed, Option<string> url, StoreOptions options, out SnapshotStorage storage)
    {
        var location = StoreLocation.OfFile(parsed.GetRequiredValue(url));
        IObjectStore store = location.Open(options.Read(parsed, location), formats);
        storage = new SnapshotStorage(store, location.Key);
        return store;
    }

    private string ReadOwner(ParseResult parsed)
    {
        string owner = parsed.GetRequiredValue(_owner);
        return Regex.IsMatch(owner, "^[A-Za-z0-9-]{1,64}$", RegexOptions.CultureInvariant)
            ? owner
            : throw new CommandFailedException("--owner must be 1 to 64 letters, digits or hyphens");
    }
}
