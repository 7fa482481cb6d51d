using Kv.Files;
using Kv.Raft;
using Kv.Replication;
using Kv.Simulation.Tests.Checks;
using Kv.Simulation.Tests.World;
using Kv.Store;
using Kv.Testing;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>A simulated machine with a disk and a clock that runs one member. If the process dies, the host restarts it
/// after a delay, until the member is removed.</summary>
internal sealed class Host
{
    public static readonly MemberFiles Files = new("/m.etcd");

    private static readonly TimeSpan UsualSync = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan RestartLeast = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RestartMost = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan CheckpointCrashMost = TimeSpan.FromMilliseconds(30);
    private static readonly TimeSpan LateMost = TimeSpan.FromMilliseconds(400);

    private readonly SimulatedWorld _world;
    private readonly SimulatedNetwork _network;
    private RepairDriver? _repair;
    private long _failuresSeen;

    public Host(SimulatedWorld world, SimulatedNetwork network, ClusterRules rules, HostPlan plan)
    {
        _world = world;
        _network = network;
        Rules = rules;
        Id = plan.Id;
        Founders = plan.Founders;
        Options = plan.Options;
        Disk = new SimulatedDisk(new Random(world.Random.Next()));
        Clock = new SimulatedClock(world);
        SyncPace = new RandomLatency(world, UsualSync);
        Network = network.PortOf(Id);
    }

    public ulong Id { get; }

    /// <summary>The initial cluster members; empty if this member joins later.</summary>
    public IReadOnlyList<ClusterMember> Founders { get; }

    public HostOptions Options { get; }

    public ClusterRules Rules { get; }

    public SimulatedDisk Disk { get; }

    public SimulatedClock Clock { get; }

    public RandomLatency SyncPace { get; }

    /// <summary>Extra time for each sync of the WAL.</summary>
    public TimeSpan LogDelay { get; private set; }

    /// <summary>Extra time for each commit of the page file.</summary>
    public TimeSpan PageDelay { get; private set; }

    public INetwork Network { get; }

    /// <summary>The running process, or null.</summary>
    public MemberProcess? Process { get; private set; }

    /// <summary>Whether the member has permanently left the cluster.</summary>
    public bool IsRetired { get; private set; }

    /// <summary>Whether the host loses power after the next snapshot is recorded in the WAL.</summary>
    public bool CrashesAtCheckpoint { get; set; }

    /// <summary>Whether the disk has injected a new failure, which would explain an I/O error.</summary>
    public bool HasDiskFailed => Disk.FailureCount > _failuresSeen;

    /// <summary>Whether the page file has been damaged since its last repair, perhaps harmlessly.</summary>
    public bool IsRotten { get; set; }

    /// <summary>Whether reads past the page cache have failed more often in a row than a member retries.</summary>
    public bool HadReadErrors { get; set; }

    /// <summary>Null unless the WAL is damaged or older, and is not repaired yet.</summary>
    public Action? PutLogBack { get; set; }

    /// <summary>The commit index in the WAL before its fault.</summary>
    public ulong CommittedBeforeFault { get; set; }

    public MemberMarks Marks => new(Disk, Files);

    public void Start() => UseDisk(() =>
    {
        if (Process is not null || IsRetired || _repair is { HasEnded: false })
            return;
        try
        {
            Process = MemberProcess.Start(_world, this);
        }
        catch (Exception fault) when (Options.Repairs is not null && DatabaseDamage.Behind(fault) is { } damage)
        {
            _repair = new RepairDriver(_world, this, damage);
            return;
        }

        if (Process.View.LastEntry.Index < CommittedBeforeFault)
            throw new SimulationFailedException($"member {Id} runs, although it has lost entries");
        (PutLogBack, CommittedBeforeFault) = (null, 0);
        _world.Trace.Note(_world.Now, Id, TraceKind.Started, (long)Process.View.Term);
        Options.Repairs?.OnStarted(Process);
    });

    /// <summary>Acts as the administrator of a member whose peers cannot have a quorum without it.</summary>
    public void VouchForLog()
    {
        Kill();
        PutLogBack?.Invoke();
        if (Disk.FileExists(Files.PageFile))
            Disk.DeleteFile(Files.PageFile);
        Marks.MarkDamage(DatabaseDamage.WithTrustedLog("accepted"));
    }

    /// <summary>Runs work outside the process's lanes, during which the disk may fail.</summary>
    public void UseDisk(Action work)
    {
        try
        {
            work();
        }
        catch (SimulatedCrashException)
        {
            Crash();
        }
        catch (IOException fault) when (HasDiskFailed)
        {
            OnDiskFailed(fault);
        }
    }

    /// <summary>Delays the syncs of some files. <see cref="TimeSpan.MaxValue"/> makes them hang, until the next call.
    /// </summary>
    public void Delay(HostFiles files, TimeSpan delay)
    {
        if (files != HostFiles.Pages)
            LogDelay = delay;
        if (files != HostFiles.Log)
            PageDelay = delay;
    }

    /// <summary>Simulates a power failure. Unsynced data may be lost.</summary>
    public void Crash()
    {
        Kill();
        Disk.Crash();
    }

    /// <summary>Kills the process. Its written data survives.</summary>
    public void Kill()
    {
        End();
        _world.After(_world.Between(RestartLeast, RestartMost), Start);
    }

    /// <summary>A failed write or sync stops the member. The host is also power-cycled, because only that reveals what
    /// really reached the disk.</summary>
    public void OnDiskFailed(IOException fault)
    {
        _failuresSeen = Disk.FailureCount;
        _world.Trace.Note(_world.Now, Id, TraceKind.Fault, more: fault.Message);
        Crash();
    }

    /// <summary>Called just after a snapshot is recorded in the WAL.</summary>
    public void OnCheckpoint()
    {
        if (!CrashesAtCheckpoint)
            return;
        CrashesAtCheckpoint = false;
        double share = _world.Random.NextDouble();
        _world.After(CheckpointCrashMost * (share * share * share), () =>
        {
            if (Process is not null)
                Crash();
        });
    }

    /// <summary>Takes a snapshot for a follower, either at once or after a delay, as etcd may.</summary>
    public void OnSnapshotWanted(MemberProcess process, Message expected, Action take)
    {
        if (!Options.SendsSnapshotsLate)
        {
            take();
            return;
        }

        _network.Understate(Id, expected);
        process.After(_world.Between(TimeSpan.Zero, LateMost), take);
    }

    /// <summary>Shuts the host down permanently.</summary>
    public void Retire()
    {
        IsRetired = true;
        End();
    }

    /// <summary>Delivers a message from another member.</summary>
    public void Receive(Message message)
    {
        if (Process is not { } process || process.Member.Store.Members.IsRemoved(message.From.Value))
            return;
        process.Note(TraceKind.Received, (long)message.Type, (long)message.Index, message.From);
        process.PostFromPeer(ReplicaEvent.Received(message));
    }

    /// <summary>Delivers a snapshot from the leader, renaming the page file once it is complete. Returns false if the
    /// process is not running or dies while receiving it.</summary>
    public bool TryReceive(Message message, byte[] pages)
    {
        if (Process is not { } process)
            return false;

        bool isTaken = false;
        process.Do(() =>
        {
            string received = Save(message.Snapshot!.Id.Index, pages);
            isTaken = process.Member.Snapshots.TryAdmit(message, received, out Message? admitted, out _);
            process.Note(TraceKind.Received, (long)message.Type, (long)message.Snapshot.Id.Index, isTaken);
            if (!isTaken)
                return;
            process.SnapshotsReceived++;
            process.Member.Inbox.Post(ReplicaEvent.ReceivedSnapshot(admitted!));
        });
        return isTaken;
    }

    private string Save(ulong index, byte[] pages)
    {
        string unfinished = Path.Combine(Files.Snapshots, $"tmp.{index}");
        using IFile file = Disk.Open(unfinished, FileAccessMode.Create);
        file.Write(0, pages);
        file.Sync();
        return unfinished;
    }

    private void End()
    {
        _repair?.End();
        if (Process is not { } process)
            return;
        Process = null;
        process.End();
        _world.Trace.Note(_world.Now, Id, TraceKind.Ended);
        if (Options.RefusesWhenEnded)
            _network.RefuseFor(this);
    }
}

/// <summary>The files that a fault affects. The WAL may have a disk of its own.</summary>
internal enum HostFiles
{
    All,
    Log,
    Pages,
}

/// <summary>Describes the member that a host runs.</summary>
internal sealed record HostPlan(ulong Id, IReadOnlyList<ClusterMember> Founders, HostOptions Options);
