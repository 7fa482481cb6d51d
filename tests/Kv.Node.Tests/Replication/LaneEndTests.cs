using Kv.Files.Log;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests the shutdown of a member's threads.</summary>
public sealed class LaneEndTests
{
    private static readonly MemberFiles Files = SteppedMember.Files;

    private readonly List<string> _faults = [];

    /// <summary>A cleanly closed WAL ends with a sync marker and has no preallocated next segment.</summary>
    [Fact]
    public void Disposing_the_lane_closes_the_WAL_cleanly()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using var inbox = new Inbox(requestsMax: 1);
        LogWriter log = Begin(disk);
        var lane = new LogLane(new RaftBatchWriter(log, new SnapshotFiles(disk, Files)), inbox, OnFault);
        lane.Post(writer => writer.AppendEntry(0, term: 1, index: 1, "a"u8));
        lane.Dispose();

        Assert.Empty(_faults);
        Assert.DoesNotContain(disk.List(Files.Log), name => name.EndsWith(".tmp", StringComparison.Ordinal));
        disk.Crash();
        Assert.Single(LogReader.Read(disk, Files.Log, default).Entries);
    }

    [Fact]
    public void A_log_that_failed_is_left_as_it_is()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using var inbox = new Inbox(requestsMax: 1);
        LogWriter log = Begin(disk);
        var lane = new LogLane(new RaftBatchWriter(log, new SnapshotFiles(disk, Files)), inbox, OnFault);
        disk.FailNextSync = true;
        lane.Post(writer =>
        {
            writer.AppendEntry(0, term: 1, index: 1, "a"u8);
            writer.Sync();
        });
        lane.Dispose();
        Assert.Equal(["log"], _faults);
    }

    /// <summary>Each compaction step posts the next one, possibly through another lane. Shutdown must not wait for the
    /// whole chain, and posting to a stopped lane must not throw.</summary>
    [Fact]
    public void Work_that_reposts_itself_stops_when_the_lane_is_disposed()
    {
        var lane = new ThreadLane("compaction", OnFault);
        using var begun = new ManualResetEventSlim();
        lane.Post(Step);
        Assert.True(begun.Wait(Eventually.Deadline));
        lane.Dispose();
        lane.Post(() => Assert.Fail("This comes too late."));
        Assert.Empty(_faults);

        void Step()
        {
            begun.Set();
            lane.Post(Step);
        }
    }

    private static LogWriter Begin(SimulatedDisk disk)
    {
        MemberLog.Create(disk, Files, new LogMetadata(1, MemberSetup.ClusterId), [], SteppedMember.LogOptions);
        LogWriter.Open(disk, Files.Log, default, SteppedMember.LogOptions, out LogWriter log);
        return log;
    }

    private void OnFault(string lane, Exception fault) => _faults.Add(lane);
}
