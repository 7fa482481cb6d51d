using Kv.Files;
using Kv.Raft;

namespace Kv.Replication;

/// <summary>Samples the disk's calls on each tick and classifies the disk. It counts ticks instead of reading a clock,
/// so a process that was paused does not blame its disk.</summary>
internal sealed class DiskMonitor(ReplicaOptions options)
{
    // A disk has stalled after this time plus one election timeout. The sum is above the fsyncs of a busy machine, and
    // leaves time for a new leader before requests time out.
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(3);

    // A very slow disk looks healthy at the start of each call, so it counts as slow for this long afterwards.
    private static readonly TimeSpan Probation = TimeSpan.FromSeconds(10);

    private readonly int _stallTicks = (int)(WaitTimeout / options.TickInterval) + options.ElectionTicks;
    private readonly int _probationTicks = (int)Math.Ceiling(Probation / options.TickInterval);
    private int _slowTicksLeft;

    /// <summary>Null unless the disk is stalled.</summary>
    public DiskStall? Stall { get; private set; }

    public DiskState Tick()
    {
        BlockedCall call = options.Disk?.Sample() ?? default;
        Stall = call.Samples > _stallTicks
            ? new DiskStall(call.Name, call.Path, (call.Samples - 1) * options.TickInterval)
            : null;

        // Report Slow before Stalled. If all disks hang at once, the leader then learns that the followers are slow
        // before it would transfer leadership.
        _slowTicksLeft = call.Samples > _stallTicks * 3 / 4 ? _probationTicks : Math.Max(0, _slowTicksLeft - 1);
        if (Stall is not null)
            return DiskState.Stalled;
        return _slowTicksLeft > 0 ? DiskState.Slow : DiskState.Healthy;
    }
}
