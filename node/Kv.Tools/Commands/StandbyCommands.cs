using System.CommandLine;
using Kv.Backup;
using Kv.Files;
using Kv.Primitives;
using Kv.Tools.DataFiles;

namespace Kv.Tools.Commands;

/// <summary>The commands of a standby and of its source: follow, promote, seal and mark-replaced.</summary>
internal sealed class StandbyCommands(JobCommand job, IDisk disk, ArchiveSource source, IBackupFormats? formats)
{
    private const long GarbageBytesMin = 4 << 20;

    private long _liveBytes;

    public Command[] Build() =>
        [Follow(), new PromoteCommand(job, disk).Build(), Seal(), new MarkCommand(job, source, formats).Build()];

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
        return job.DefineWithExit(source.AddTo(command, replays: false, readsPast: false), (parsed, token) =>
            source.UseAsync(parsed, writes: false, async folder =>
            {
                using StatusPort? port = ArchiveRunCommand.Listen(parsed.GetValue(listen) ?? "");
                IDisk owned = OwnerKeepingDisk.For(disk, parsed.GetRequiredValue(data));
                using var directory = new StandbyDirectory(owned, parsed.GetRequiredValue(data));

                // The operator's pod may restart after the promotion, and then only reports that state.
                if (job.IsRepeatable(parsed) && directory.Read() is { IsPromoted: true })
                    await directory.LockAsync(job.Log, token);
                else
                    await directory.LockToFollowAsync(job.Log, token);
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
                StandbyStatus status = follower.Status with { Rights = null };
                if (logged != (status.State, status.Problem, status.Seal))
                    await job.Log.WriteLineAsync(SnapshotJson.Of(status), CancellationToken.None);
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

    private static Option<string> Required(string name, string description) =>
        new(name) { Description = description, Required = true };
}
