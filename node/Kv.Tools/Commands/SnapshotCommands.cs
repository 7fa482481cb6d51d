using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Primitives;
using Kv.Snapshots;

namespace Kv.Tools.Commands;

/// <summary>The commands that write and delete snapshots, run by the operator's Jobs or by hand. They have no
/// counterpart in <c>etcdutl</c>, which never contacts running members.</summary>
/// <param name="formats">Null in kv-node.</param>
internal sealed class SnapshotCommands(JobCommand job, IBackupFormats? formats)
{
    /// <summary>A variable, because the operator also runs earlier images, which would reject a flag.</summary>
    private const string LockIsResult = "KV_SNAPSHOT_LOCK_IS_RESULT";

    private readonly StoreOptions _store = new();

    private readonly Option<string> _to = new("--to")
    {
        Description = $"where to store the snapshot: {StoreLocation.Forms}",
        Required = true,
    };

    private readonly Option<string> _owner = new("--owner")
    {
        Description = "ID of the snapshot's owner; a snapshot with a different owner is never overwritten or deleted",
        Required = true,
    };

    private readonly Option<bool> _compress = new("--compress") { Description = "compress the snapshot with zstd" };

    private readonly Option<string[]> _recipients = new("--recipient")
    {
        Description = "encrypt the snapshot for this age public key; repeat the flag or separate keys with commas",
    };

    public Command Take()
    {
        var endpoints = new Option<string>("--endpoints")
        {
            Description = "comma-separated client URLs of the members",
            Required = true,
        };
        var authority = new Option<string?>("--cacert")
        {
            Description = "CA bundle for verifying the members (default: the system's roots)",
        };
        var certificate = new Option<string?>("--cert")
        {
            Description = "client certificate to present to the members",
        };
        var key = new Option<string?>("--key") { Description = "private key for --cert" };
        var cluster = new Option<string?>("--cluster-id") { Description = "expected cluster ID, in hexadecimal" };
        var scratch = new Option<string>("--scratch")
        {
            Description = "directory for the notes of the verification, if they exceed 64 MiB",
            DefaultValueFactory = _ => Path.GetTempPath(),
        };
        var command = new Command("take", "Takes a verified snapshot of a running cluster")
        {
            endpoints, authority, certificate, key, cluster, _to, _owner, scratch, _compress, _recipients,
        };
        return job.Define(_store.AddTo(command), async (parsed, cancellationToken) =>
        {
            // Lower the CPU priority, because a latency-sensitive member may run on the same machine.
            ThreadPriorities.LowerPriority();
            string[] recipients = [.. (parsed.GetValue(_recipients) ?? []).SelectMany(each => each.Split(','))];
            var options = new TakeOptions
            {
                Endpoints = ReadEndpoints(parsed.GetRequiredValue(endpoints)),
                OwnerUid = ReadOwner(parsed),
                ScratchFolder = parsed.GetRequiredValue(scratch),
                ClusterId = ReadClusterId(parsed.GetValue(cluster)),
                CaFile = parsed.GetValue(authority),
                CertificateFile = parsed.GetValue(certificate),
                KeyFile = parsed.GetValue(key),
                Login = UserLogin.FromEnvironment(),
                Recipients = recipients,
                Encoder = CreateEncoder(parsed, recipients),
            };
            using IObjectStore store = Open(parsed, _to, _store, out SnapshotStorage storage);
            return SnapshotJson.Of(await new SnapshotTaker(storage, options).RunAsync(cancellationToken));
        });
    }

    public Command Copy()
    {
        var from = new Option<string>("--from") { Description = "location of the snapshot", Required = true };
        var sourceOptions = new StoreOptions("from");
        var command = new Command("copy", "Copies a snapshot to another location and verifies the copy")
        {
            from, _to, _owner,
        };
        return job.Define(sourceOptions.AddTo(_store.AddTo(command)), async (parsed, cancellationToken) =>
        {
            using IObjectStore first = Open(parsed, from, sourceOptions, out SnapshotStorage source);
            using IObjectStore second = Open(parsed, _to, _store, out SnapshotStorage target);
            return SnapshotJson.Of(await SnapshotCopier.RunAsync(source, target, ReadOwner(parsed), cancellationToken));
        });
    }

    public Command Delete()
    {
        var at = new Option<string>("--at") { Description = "location of the snapshot", Required = true };
        var command = new Command("delete", "Deletes a snapshot if it belongs to the given owner") { at, _owner };
        return job.Define(_store.AddTo(command), async (parsed, cancellationToken) =>
        {
            using IObjectStore store = Open(parsed, at, _store, out SnapshotStorage storage);
            try
            {
                await storage.DeleteAsync(ReadOwner(parsed), cancellationToken);
                return "{}";
            }
            catch (ObjectLockedException locked) when (Environment.GetEnvironmentVariable(LockIsResult) == "true")
            {
                return SnapshotJson.Of(new SnapshotLock(Locked: true, locked.Until));
            }
        });
    }

    internal static ulong ReadClusterId(string? text)
    {
        if (string.IsNullOrEmpty(text))
            return 0;
        return ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
            ? id
            : throw new CommandFailedException($"--cluster-id: '{text}' is not a hexadecimal cluster ID");
    }

    private Func<Stream, Stream>? CreateEncoder(ParseResult parsed, string[] recipients)
    {
        if (!parsed.GetValue(_compress) && recipients.Length == 0)
            return null;
        return formats?.CreateEncoder(parsed.GetValue(_compress), recipients)
            ?? throw new BackupProgramNeededException("compression and encryption");
    }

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

    private static Uri[] ReadEndpoints(string text) =>
    [
        .. text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(each =>
            Uri.TryCreate(each, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https"
                ? url
                : throw new CommandFailedException($"--endpoints: '{each}' is not a valid client URL")),
    ];
}
