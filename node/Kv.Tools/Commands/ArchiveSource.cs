using System.CommandLine;
using System.Security.Cryptography;
using Kv.Backup;
using Kv.Files;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The flags that name an archive to read, and what the commands that read one have in common.</summary>
internal sealed class ArchiveSource(IDisk disk, IBackupFormats? formats)
{
    /// <summary>The environment variable in which the operator passes the cluster's revision. It is not a flag, because
    /// earlier releases would reject an unknown flag.</summary>
    private const string RevisionVariable = "KV_CLUSTER_REVISION";

    private readonly StoreOptions _store = new();
    private readonly AsOfOption _asOf = new();

    private readonly Option<string> _from = new("--from")
    {
        Description = $"the archive's folder: {StoreLocation.Forms}",
        Required = true,
    };

    private readonly Option<string> _scratch = new("--scratch")
    {
        Description = "directory with room for the database, which is restored there and deleted afterwards",
        DefaultValueFactory = _ => Path.GetTempPath(),
    };

    private readonly Option<string> _wait = new("--wait")
    {
        Description = "how long to wait until the archive has caught up with the cluster",
        DefaultValueFactory = _ => "2m",
    };

    public EncodingOptions Encoding { get; } = new(formats);

    /// <param name="replays">False if the command reads only the headers.</param>
    /// <param name="readsPast">False if the command makes sense only with the present files.</param>
    public Command AddTo(Command command, bool replays = true, bool readsPast = true)
    {
        foreach (Option option in replays ? [_from, _scratch, _wait, Encoding.Identity] : new Option[] { _from })
            command.Options.Add(option);
        if (readsPast)
            command.Options.Add(_asOf);
        return _store.AddTo(command);
    }

    public TimeSpan ReadWait(ParseResult parsed) => TimeText.ParseSpan(parsed.GetRequiredValue(_wait))
        ?? throw new CommandFailedException("--wait must be a duration, such as 2m");

    /// <summary>Returns the replaced cluster whose archive the command reads on behalf of a promoted cluster; null if
    /// the command reads a cluster's own archive.</summary>
    public static EarlierCluster? ReadEarlier()
    {
        if (Environment.GetEnvironmentVariable(EarlierCluster.Variable) is not { Length: > 0 } text)
            return null;
        return EarlierCluster.Parse(text) ?? throw new CommandFailedException(
            $"{EarlierCluster.Variable} must be CLUSTER-ID/REVISION, with a hexadecimal ID, not '{text}'");
    }

    /// <summary>Adds the running cluster's ID and revision to the target. Without endpoints, only the revision is
    /// added, from the environment. For the archive of a replaced cluster, the running one is not asked.</summary>
    public static async Task<RestoreTarget> AskAsync(
        ClusterAccess access, RestoreTarget target, CancellationToken token)
    {
        if (ReadEarlier() is { } earlier)
            return target.In(earlier);
        if (access.Endpoints.Count == 0)
        {
            return long.TryParse(Environment.GetEnvironmentVariable(RevisionVariable), out long revision)
                ? target with { ClusterRevision = revision }
                : target;
        }

        (MemberSession session, Etcdserverpb.ResponseHeader header) = await MemberSession.OpenAsync(access, token);
        session.Dispose();
        return target with { ClusterId = $"{header.ClusterId:x}", ClusterRevision = header.Revision };
    }

    /// <summary>Opens the archive, after waiting up to --wait for it to reach the target.</summary>
    /// <param name="cluster">If it has endpoints, the cluster must still have the archive's history.</param>
    public async Task<ArchiveReader> OpenAsync(
        ParseResult parsed, ArchiveFolder folder, RestoreTarget target, ClusterAccess cluster, CancellationToken token)
    {
        TimeSpan wait = parsed.GetValue(_asOf) is null ? ReadWait(parsed) : TimeSpan.Zero; // The past cannot catch up.
        ArchiveReader archive = await ArchiveWait.OpenAsync(folder, each => each.IsBehind(target), wait, token);
        bool isOfRunningCluster = cluster.Endpoints.Count > 0 && target is { Timeline: null, Earlier: null };
        if (isOfRunningCluster && archive.CurrentOf(target) is { } current)
            await LiveHistory.RequireAsync(cluster, current, token);
        return archive;
    }

    /// <summary>Opens the folder through a <see cref="BucketView"/>.</summary>
    public Task<T> ReadAsync<T>(ParseResult parsed, Func<ArchiveFolder, Task<T>> read)
    {
        var location = StoreLocation.OfFolder(parsed.GetRequiredValue(_from));
        return _asOf.ReadAsync(parsed, location, _store, formats, store => read(new(store, location.Key)));
    }

    /// <summary>Opens the present files, without looking at their versions.</summary>
    public async Task<T> UseAsync<T>(ParseResult parsed, bool writes, Func<ArchiveFolder, Task<T>> use)
    {
        var location = StoreLocation.OfFolder(parsed.GetRequiredValue(_from));
        using IObjectStore store = location.Open(_store.Read(parsed, location) with { OnlyReads = !writes }, formats);
        return await use(new ArchiveFolder(store, location.Key));
    }

    /// <summary>Runs <paramref name="use"/> with a replay into a scratch file, and deletes the file
    /// afterwards.</summary>
    public Task<T> TryOutAsync<T>(ParseResult parsed, Func<ArchiveFolder, Replay, Task<T>> use) =>
        ReadAsync(parsed, async folder =>
        {
            string scratch = parsed.GetRequiredValue(_scratch);
            disk.CreateDirectory(scratch);
            string file = Path.Combine(scratch, $"kv-replay-{RandomNumberGenerator.GetHexString(16)}");
            try
            {
                using var replay = new Replay(folder, Encoding.CreateDecoding(parsed), disk, file)
                {
                    Fetching = bytes => DiskSpaceCheck.Require(DiskSpaceCheck.FreeBytesAt(scratch), bytes, scratch),
                };
                return await use(folder, replay);
            }
            finally
            {
                if (disk.FileExists(file))
                    disk.DeleteFile(file);
            }
        });
}
