using System.CommandLine;
using System.Security.Cryptography;
using Kv.Backup;
using Kv.Files;
using Kv.Primitives;
using Kv.Tools.DataFiles;

namespace Kv.Tools.Commands;

/// <summary>The <c>snapshot restore</c> command. It restores a local file, as etcdutl does, or fetches the snapshot
/// given by <c>--from</c>. The container that prepares a pod's volume uses the second form.</summary>
internal sealed class RestoreCommand
{
    private readonly IDisk _disk;
    private readonly Func<string, long> _freeBytesAt;
    private readonly TextWriter _error;

    private readonly Argument<string?> _file = new("filename")
    {
        Description = "path of the snapshot file",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly MemberOptions _member;

    private readonly Option<bool> _skip = new("--skip-hash-check")
    {
        Description = "skip checksum verification; required for a database file copied from a data directory",
    };

    private readonly Option<string?> _from = new("--from")
    {
        Description = $"URL to fetch the snapshot from ({StoreLocation.Forms}); the restore is skipped if the data "
            + "directory holds a member",
    };

    private readonly Option<string?> _sha256 = new("--sha256")
    {
        Description = "expected SHA-256 of the snapshot, in hexadecimal (requires --from)",
    };

    private readonly Option<string?> _newest = new("--newest-in")
    {
        Description = "like --from, but names a cluster's folder and restores its newest snapshot",
    };

    private readonly Option<string?> _clusterId = new("--cluster-id")
    {
        Description = "consider only snapshots of the cluster with this hexadecimal ID (requires --newest-in)",
    };

    private readonly StoreOptions _store = new();
    private readonly AsOfOption _asOf = new();
    private readonly EncodingOptions _encoding;
    private readonly IBackupFormats? _formats;

    /// <param name="formats">Null in kv-node.</param>
    public RestoreCommand(
        IDisk disk, Func<string, long> freeBytesAt, TextWriter error, IBackupFormats? formats, MemberOptions member)
    {
        _member = member;
        _disk = disk;
        _freeBytesAt = freeBytesAt;
        _error = error;
        _formats = formats;
        _encoding = new EncodingOptions(formats);
    }

    /// <param name="guard">Runs the action and converts its exceptions to an exit code.</param>
    public Command Build(Func<Func<Task>, Task<int>> guard)
    {
        var command = new Command("restore", "Restores an etcd member snapshot to an etcd directory")
        {
            _file, _skip, _from, _sha256, _newest, _clusterId, _asOf, _encoding.Identity,
            new Option<ulong>("--initial-memory-map-size") { Description = "accepted for compatibility; no effect" },
        };
        _store.AddTo(_member.AddTo(command));
        command.SetAction((parsed, cancellationToken) => guard(() => RunAsync(parsed, cancellationToken)));
        return command;
    }

    private async Task RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        (string? file, string? from) = (parsed.GetValue(_file), parsed.GetValue(_from));
        string? folder = parsed.GetValue(_newest);
        if (new[] { file, from, folder }.Count(each => each is not null) != 1)
        {
            throw new CommandFailedException(
                "specify the snapshot either as a file name or with --from URL or --newest-in URL");
        }

        if (from is null && parsed.GetValue(_sha256) is not null)
            throw new CommandFailedException("--sha256 can only be used with --from");
        if (folder is null && parsed.GetValue(_clusterId) is not null)
            throw new CommandFailedException("--cluster-id can only be used with --newest-in");
        if (file is not null && parsed.GetValue(_asOf) is not null)
            throw new CommandFailedException("--bucket-as-of can only be used with --from or --newest-in");

        RestoreOptions options = _member.Read(parsed) with { SkipsHashCheck = parsed.GetValue(_skip) };
        var restore = new SnapshotRestore(OwnerKeepingDisk.For(_disk, options.DataDirectory), options)
        {
            FreeBytesAt = _freeBytesAt,
            Warnings = _error,
        };
        string? restored = await new WorkWatch(_error, TimeProvider.System).RunAsync(
            async token =>
            {
                if (file is null)
                    return await FetchAsync(parsed, options, restore, token);
                await restore.FromFileAsync(file, _encoding.CreateDecoding(parsed), token);
                return file;
            },
            cancellationToken);
        _error.WriteLine(restored is null
            ? $"{options.DataDirectory} holds a member: nothing to restore"
            : $"restored {restored} into {options.DataDirectory}");
    }

    private async Task<string?> FetchAsync(
        ParseResult parsed, RestoreOptions options, SnapshotRestore restore, CancellationToken cancellationToken)
    {
        string? folder = parsed.GetValue(_newest);
        string sha256 = ReadHash(parsed.GetValue(_sha256));
        ulong id = ClusterOptions.ReadClusterId(parsed.GetValue(_clusterId));
        StoreLocation location =
            folder is null ? StoreLocation.OfFile(parsed.GetValue(_from)!) : StoreLocation.OfFolder(folder);
        _member.RequireNoMarker(parsed, options);

        // A member that restarts needs neither the store nor its credentials.
        if (new DataDirectory(_disk, options.DataDirectory).HoldsMember)
            return null;

        return await _asOf.ReadAsync(parsed, location, _store, _formats, async store =>
        {
            CatalogEntry? newest = folder is null
                ? null
                : await new SnapshotCatalog(store, location.Key)
                    .FindNewestAsync(id == 0 ? null : $"{id:x}", cancellationToken);
            var storage = new SnapshotStorage(store, location.Key + newest?.Path);
            StoredSnapshotInfo info = await storage.GetAsync(cancellationToken);

            // A hash from outside the bucket identifies the snapshot, even if its name was used before.
            if (sha256.Length == 0)
                storage.RequireOriginal(info);
            await using Stream content = await storage.OpenAsync(info, cancellationToken);
            var source = new SnapshotSource(
                storage.Location, content, info.Label?.PlainSize ?? info.File.Size, newest?.Sha256 ?? sha256)
            {
                Link = info.Label is { ClusterId: { } taken } label
                    ? new DataLink(LinkKind.Restore, taken) { Url = storage.Location, Revision = label.Revision }
                    : null,
            };
            await restore.FromStoreAsync(source, _encoding.CreateDecoding(parsed), cancellationToken);
            if (sha256.Length == 0)
                AsOfOption.Warn(store, _error);
            return source.Name;
        });
    }

    private static string ReadHash(string? text)
    {
        if (string.IsNullOrEmpty(text))
            return "";
        return text.Length == 2 * SHA256.HashSizeInBytes && text.All(char.IsAsciiHexDigit)
            ? text.ToLowerInvariant()
            : throw new CommandFailedException($"--sha256 must be 64 hexadecimal digits, not '{text}'");
    }
}
