using System.CommandLine;
using System.Security.Cryptography;
using Kv.Primitives;
using Kv.Snapshots;
using Kv.Storage;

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

    private readonly Option<string> _data = TextOption("--data-dir", "", "directory to create; NAME.etcd if empty");

    private readonly Option<string> _wal = TextOption(
        "--wal-dir", "", "WAL directory, if it is outside the data directory");

    private readonly Option<string> _name = TextOption("--name", "default", "name of this member");

    private readonly Option<string> _members = TextOption(
        "--initial-cluster", "default=http://localhost:2380",
        "members of the new cluster, as comma-separated NAME=PEER-URL pairs");

    private readonly Option<string> _token = TextOption(
        "--initial-cluster-token", "etcd-cluster",
        "token that distinguishes this cluster from others with the same members");

    private readonly Option<string> _urls = TextOption(
        "--initial-advertise-peer-urls", "http://localhost:2380",
        "comma-separated URLs at which other members reach this member");

    private readonly Option<bool> _skip = new("--skip-hash-check")
    {
        Description = "skip checksum verification; required for a database file copied from a data directory",
    };

    private readonly Option<long> _bump = new("--bump-revision")
    {
        Description = "number to add to the snapshot's revision (requires --mark-compacted)",
    };

    private readonly Option<bool> _mark = new("--mark-compacted")
    {
        Description = "mark all revisions before the new one as compacted (requires --bump-revision)",
    };

    private readonly Option<string?> _from = new("--from")
    {
        Description = "URL to fetch the snapshot from (file:///PATH or s3://BUCKET/KEY); the restore is skipped if the "
            + "data directory already exists",
    };

    private readonly Option<string?> _sha256 = new("--sha256")
    {
        Description = "expected SHA-256 of the snapshot, in hexadecimal (requires --from)",
    };

    private readonly Option<string?> _endpoint = new("--s3-endpoint")
    {
        Description = "URL of an S3-compatible service (default: AWS); credentials are read from AWS_ACCESS_KEY_ID and "
            + "AWS_SECRET_ACCESS_KEY",
    };

    private readonly Option<string?> _region = new("--s3-region") { Description = "S3 region (default: us-east-1)" };

    private readonly Option<string?> _marker = new("--data-marker")
    {
        Description = "the node's --data-marker file; if it exists, the member has had data before and the restore is "
            + "refused (with --from)",
    };

    public RestoreCommand(IDisk disk, Func<string, long> freeBytesAt, TextWriter error)
    {
        _disk = disk;
        _freeBytesAt = freeBytesAt;
        _error = error;
    }

    /// <param name="guard">Runs the action and converts its exceptions to an exit code.</param>
    public Command Build(Func<Func<Task>, Task<int>> guard)
    {
        var command = new Command("restore", "Restores an etcd member snapshot to an etcd directory")
        {
            _file, _data, _wal, _name, _members, _token, _urls, _skip, _bump, _mark, _from, _sha256, _marker,
            _endpoint, _region,
            new Option<ulong>("--initial-memory-map-size") { Description = "accepted for compatibility; no effect" },
        };
        command.SetAction((parsed, cancellationToken) => guard(() => RunAsync(parsed, cancellationToken)));
        return command;
    }

    private async Task RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        string? file = parsed.GetValue(_file);
        string? from = parsed.GetValue(_from);
        if (file is null == from is null)
            throw new CommandFailedException("specify the snapshot either as a file name or with --from URL");
        if (file is not null && parsed.GetValue(_sha256) is not null)
            throw new CommandFailedException("--sha256 can only be used with --from");

        RestoreOptions options = ReadOptions(parsed);
        if (file is not null)
        {
            new SnapshotRestore(_disk, options).Run(file);
            _error.WriteLine($"restored {file} into {options.DataDirectory}");
            return;
        }

        DataMarker.RequireNone(parsed.GetValue(_marker), options.DataDirectory);
        var settings = new S3Settings(parsed.GetValue(_endpoint), parsed.GetValue(_region));
        using ISnapshotStorage storage =
            SnapshotStorageFactory.Open(SnapshotStorageFactory.ParseLocation(from!), settings);
        var restore = new StagedRestore(_disk, options, _freeBytesAt);
        bool isDone =
            await restore.RunAsync(storage.Location, () => OpenAsync(storage, cancellationToken), cancellationToken);
        _error.WriteLine(isDone
            ? $"restored {storage.Location} into {options.DataDirectory}"
            : $"{options.DataDirectory} already exists: nothing to restore");
    }

    private RestoreOptions ReadOptions(ParseResult parsed)
    {
        long raise = parsed.GetValue(_bump);
        if (raise < 0 || parsed.GetValue(_mark) != raise > 0)
            throw new CommandFailedException("--mark-compacted required if --revision-bump > 0");

        string self = parsed.GetRequiredValue(_name);
        return new RestoreOptions
        {
            Name = self,
            Members = RestoreOptions.ReadMembers(
                parsed.GetRequiredValue(_members), self, parsed.GetRequiredValue(_urls)),
            Token = parsed.GetRequiredValue(_token),
            DataDirectory = parsed.GetValue(_data) is { Length: > 0 } directory ? directory : $"{self}.etcd",
            WalDirectory = parsed.GetRequiredValue(_wal),
            SkipsHashCheck = parsed.GetValue(_skip),
            BumpRevision = raise,
            Sha256 = ReadHash(parsed.GetValue(_sha256)),
        };
    }

    private static string ReadHash(string? text)
    {
        if (string.IsNullOrEmpty(text))
            return "";
        return text.Length == 2 * SHA256.HashSizeInBytes && text.All(char.IsAsciiHexDigit)
            ? text.ToLowerInvariant()
            : throw new CommandFailedException($"--sha256 must be 64 hexadecimal digits, not '{text}'");
    }

    /// <summary>The snapshot, and its length in bytes if that is known beforehand.</summary>
    private static async Task<(Stream Content, long? Bytes)> OpenAsync(
        ISnapshotStorage storage, CancellationToken cancellationToken)
    {
        StoredSnapshotInfo? info = await storage.FindAsync(cancellationToken);
        return (await storage.ReadAsync(cancellationToken), info?.Size);
    }

    private static Option<string> TextOption(string name, string value, string description) =>
        new(name) { Description = description, DefaultValueFactory = _ => value };
}
