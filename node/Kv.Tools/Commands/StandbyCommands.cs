using System.CommandLine;
using Kv.Backup;
using Kv.Files;
using Kv.Primitives;
using Kv.Tools.DataFiles;

namespace Kv.Tools.Commands;

/// <summary>The commands of a standby and of its source: follow, promote, seal and mark-replaced.</summary>
internal sealed class StandbyCommands(JobCommand job, IDisk disk, ArchiveSource source)
{
    private const long GarbageBytesMin = 4 << 20;

    private long _liveBytes;

    public Command[] Build() => [Follow(), Promote(), Seal(), MarkReplaced()];

    private Command Follow()
    {
        Option<string> data = Required("--data-dir", "the future data directory, which must be empty or missing");
        var listen = new Option<string?>("--listen") { Description = "IP:PORT at which to serve /status and /metrics" };
        var timeline = new Option<string?>("--timeline")
        {
            Description = "the timeline to begin with; a later one than the standby has replaces its data",
        };
        var command = new ServiceCommand("follow", "Keeps a standby up to date from an archive until it is stopped")
        {
            data, timeline, listen, source.Encoding.Identity,
        };
        return job.DefineWithExit(source.AddTo(command, replays: false), (parsed, token) =>
            source.UseAsync(parsed, async folder =>
            {
                using StatusPort? port = ArchiveRunCommand.Listen(parsed.GetValue(listen) ?? "");
                IDisk owned = OwnerKeepingDisk.For(disk, parsed.GetRequiredValue(data));
                using var directory = new StandbyDirectory(owned, parsed.GetRequiredValue(data));

                // The operator's pod may restart after the promotion, and then only reports that state.
                if (job.IsRepeatable(parsed) && directory.Read() is { IsPromoted: true })
                    await directory.LockAsync(job.Error, token);
                else
                    await directory.LockToFollowAsync(job.Error, token);
                using var follower = new StandbyFollower(
                    folder, source.Encoding.CreateDecoding(parsed), owned, directory, TimeProvider.System)
                {
                    Timeline = (int?)TargetOptions.ReadNumber(parsed, timeline, int.MaxValue),
                };
                _ = port?.ServeAsync(path => Page(path, follower.Status), token);
                return await FollowAsync(follower, token);
            }));
    }

    private async Task<int> FollowAsync(StandbyFollower follower, CancellationToken stop)
    {
        try
        {
            for ((StandbyState, string?, string?)? logged = null; ;)
            {
                TimeSpan pause = await follower.StepAsync(stop);
                StandbyStatus status = follower.Status;
                if (logged != (status.State, status.Problem, status.Seal))
                    await job.Error.WriteLineAsync($"{TimeProvider.System.GetUtcNow():u} {SnapshotJson.Of(status)}");
                logged = (status.State, status.Problem, status.Seal);
                CollectIfGrown();
                await Task.Delay(pause, stop);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return 0;
        }
    }

    // Segments are large objects, which the runtime would let pile up. A standby has no clients to notice a pause.
    private void CollectIfGrown()
    {
        if (GC.GetTotalMemory(forceFullCollection: false) - _liveBytes < Math.Max(GarbageBytesMin, _liveBytes / 8))
            return;
        FreeMemory.ReturnAll();
        _liveBytes = GC.GetTotalMemory(forceFullCollection: false);
    }

    private static string? Page(string path, StandbyStatus status) => path switch
    {
        "/status" => SnapshotJson.Of(status) + "\n",
        "/metrics" => StatusPort.ToMetrics(
            ("kv_standby_following", "1 while the standby keeps up with its source.", status.IsFollowing ? 1 : 0),
            ("kv_standby_revision", "The last replayed revision.", status.Revision),
            ("kv_standby_as_of_timestamp_seconds", "Unix time of the last replayed moment.",
                StatusPort.Seconds(status.AsOf)),
            ("kv_standby_verified_timestamp_seconds", "Unix time at which the standby last had the source's hash.",
                StatusPort.Seconds(status.VerifiedAt))),
        _ => null,
    };

    private Command Promote()
    {
        var member = new MemberOptions(Environment.GetEnvironmentVariable);
        var seal = new Option<string?>("--seal")
        {
            Description = "the ID of the source's seal, which the standby must match; the revision is kept",
        };
        var force = new Option<bool>("--force")
        {
            Description = "promote without a seal, and lose what was not replayed (requires --bump-revision)",
        };
        var command = new Command("promote", "Turns a stopped standby into a data directory") { seal, force };
        return job.DefineWatched(member.AddTo(command), async (parsed, token) =>
        {
            RestoreOptions options = member.Read(parsed);
            bool raises = options.BumpRevision > 0 || options.MinRevision > 0;
            if (parsed.GetValue(force) != parsed.GetValue(seal) is null || parsed.GetValue(force) != raises)
                throw new CommandFailedException("pass either --seal, or --force with --bump-revision");

            // A pod runs this at every start, and its member must not depend on the standby's files.
            var data = new DataDirectory(disk, options.DataDirectory);
            if (data.HoldsMember && member.HasMarkerFlag(parsed))
                return $"{options.DataDirectory} holds a member: nothing to promote";
            data.RequireNoMember();

            IDisk owned = OwnerKeepingDisk.For(disk, options.DataDirectory);
            using var directory = new StandbyDirectory(owned, options.DataDirectory);
            directory.RequireRecord(); // before the lock creates any file
            await directory.LockAsync(job.Error, token);
            StandbyStatus status =
                new StandbyPromotion(owned, directory, DiskSpaceCheck.FreeBytesAt).Run(options, parsed.GetValue(seal));
            if (!member.HasMarkerFlag(parsed))
                directory.Delete();
            return SnapshotJson.Of(status);
        });
    }

    private Command Seal()
    {
        var cluster = new ClusterOptions();
        Option<string> seal = Required("--seal", "the seal's ID: eight hexadecimal digits, new for each switchover");
        var lift = new Option<bool>("--lift")
        {
            Description = "accept changes again; only if no standby was or will be promoted with this seal",
        };
        var command = new Command("seal", "Stops all changes of a running cluster, for a switchover") { seal, lift };
        return job.Define(cluster.AddTo(command), async (parsed, token) =>
        {
            string id = parsed.GetRequiredValue(seal);
            if (!Seals.IsId(id))
                throw new CommandFailedException($"--seal must be eight lower-case hexadecimal digits, not '{id}'");
            long revision = await ClusterSeal.SetAsync(cluster.Read(parsed), id, !parsed.GetValue(lift), token);
            return $"the cluster has {(parsed.GetValue(lift) ? "no seal" : $"the seal {id}")} at revision {revision}";
        });
    }

    private Command MarkReplaced()
    {
        Option<string> cluster = Required("--cluster-id", "the ID of the replaced cluster, in hexadecimal");
        var command = new Command("mark-replaced", "Tells a cluster's archiver that a standby has taken over")
        {
            cluster,
        };
        return job.Define(source.AddTo(command, replays: false), (parsed, token) =>
            source.UseAsync(parsed, async folder =>
            {
                string id = $"{ClusterOptions.ReadClusterId(parsed.GetValue(cluster)):x}";
                if ((await ArchiveContents.ReadAsync(folder, token)).RelatedTo(id, owner: null).Count == 0)
                    throw new CommandFailedException($"{folder.Url} holds no timeline of the cluster {id}");
                using var mark = new MemoryStream("kv"u8.ToArray());
                await folder.Store.CreateAsync(folder.ReplacedKey(id), StoredObject.NoMetadata, mark, token);
                return $$"""{"replaced":"{{id}}"}""";
            }));
    }

    private static Option<string> Required(string name, string description) =>
        new(name) { Description = description, Required = true };
}
