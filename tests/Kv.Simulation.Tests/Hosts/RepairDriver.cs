using Etcdserverpb;
using Kv.Files;
using Kv.Files.Log;
using Kv.Replication;
using Kv.Simulation.Tests.World;
using Kv.Store;
using Kv.Testing.Members;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>A process whose files do not open. It carries out the steps of <see cref="RepairProtocol"/>, and any
/// fault can come between two of them.</summary>
internal sealed class RepairDriver : Process
{
    private static readonly TimeSpan StepMost = TimeSpan.FromMilliseconds(30);

    private readonly Host _host;
    private readonly CheckDriver _checks;
    private readonly DatabaseRepair _repair;
    private readonly Host[] _sources;
    private readonly IEnumerator<RepairStep> _steps;

    public RepairDriver(SimulatedWorld world, Host host, CorruptDataException found)
        : base(world)
    {
        (_host, _checks) = (host, host.Options.Repairs!);
        if (!host.IsRotten && !host.HadReadErrors)
            throw new SimulationFailedException($"the sound member {host.Id} does not open: {found.Message}");
        DatabaseDamage? mark = host.Marks.ReadDamage();
        DatabaseDamage damage = mark ?? DatabaseDamage.AtStart(found);
        _repair = DatabaseRepair.Begin(host.Disk, Host.Files, damage, host.Options.Log)
            ?? throw new SimulationFailedException($"member {host.Id} has no WAL: {found.Message}");

        // A real member finds a lost identity by its peer URL.
        if (_repair.Identity == default)
            _repair.Identity = new LogMetadata(host.Id, MemberPlan.ClusterId);

        // A member that was still joining has the others from its flags.
        ulong[] known = [.. _repair.ReadMembers().Select(static member => member.Id)];
        _sources =
        [
            .. _checks.Cluster!.Hosts.Where(peer =>
                _repair.MayCopyFrom(peer.Id) && (known.Contains(peer.Id) || !known.Contains(host.Id))),
        ];
        _steps = RepairProtocol.AtStart(
            new(damage.Kind, mark is not null, _sources.Length, world.Random.Next(4), _repair.IsOutvotedAgain))
            .GetEnumerator();
        After(TimeSpan.Zero, Step);
    }

    protected override void Run(Action work) => _host.UseDisk(work);

    protected override void LetGo()
    {
        _steps.Dispose();
        _repair.Dispose();
    }

    private static byte[]? ReadDatabase(MemberProcess peer)
    {
        byte[]? bytes = null;
        peer.Do(() =>
        {
            peer.Member.Store.Backend.ForceCommit();
            using var store = StoreSnapshot.Begin(peer.Member.Store.Backend);
            byte[] read = new byte[store.Bytes];
            store.Read(0, read);
            bytes = read;
        });
        return bytes;
    }

    private void Step()
    {
        Assert.True(_steps.MoveNext());
        RepairStep step = _steps.Current;
        _repair.Run(step);
        if (step is RepairStep.Fetch fetch)
            fetch.Result = TryFetch(_sources[fetch.Source]) ? FetchResult.Installed : FetchResult.Failed;
        World.Trace.Note(World.Now, _host.Id, TraceKind.Fault, more: step);
        switch (step)
        {
            case RepairStep.Reopen:
                End();
                _host.Start();
                break;
            case RepairStep.Barrier barrier:
                AskForBarrier(barrier, _sources[barrier.Source].Process);
                After(World.Between(StepMost, 10 * StepMost), Step);
                break;
            case RepairStep.Wait { IsOverdue: true } when _host.IsRotten && AwaitedRetiredHosts().Any():
                if (AwaitedRetiredHosts().Any(TryInstallFrom))
                    _host.Kill();
                else
                    _host.VouchForLog();
                break;
            case RepairStep.Refuse refuse:
                throw new SimulationFailedException($"member {_host.Id} cannot repair itself: {refuse.Obstacle}");
            default:
                After((step as RepairStep.Wait)?.Time ?? World.Between(TimeSpan.Zero, StepMost), Step);
                break;
        }
    }

    // A removed leader can end before the others know of its removal. They then count on its vote, or on this one.
    private IEnumerable<Host> AwaitedRetiredHosts() => _checks.Cluster!.Running
        .SelectMany(static process => process.Member.Store.Members.Members)
        .Select(member => _checks.Cluster.Find(member.Id)!).Where(static host => host.IsRetired).Distinct();

    // The manual's last step, "data install": no running member has the entries before this WAL.
    private bool TryInstallFrom(Host retired)
    {
        if (_host.Marks.ReadDamage() is not { IsLogTrusted: true } || !retired.Disk.FileExists(Host.Files.PageFile))
            return false;
        using IFile file = retired.Disk.Open(Host.Files.PageFile, FileAccessMode.Read);
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes);
        return TryReplace(bytes);
    }

    // An answer that comes after the next step is lost.
    private void AskForBarrier(RepairStep.Barrier barrier, MemberProcess? peer)
    {
        if (peer is null || !_checks.Reaches(_host, peer))
            return;
        StoreParts store = peer.Member.Store;
        peer.Do(() => peer.Edge.Serve(new InternalRaftRequest { Alarm = new AlarmRequest() }, (error, _) =>
        {
            if (error == KvError.None)
                store.Backend.ForceCommit(Answer(store.Backend.ConsistentIndex));
        }));

        Action Answer(ulong index) => () => barrier.Index = index;
    }

    private bool TryFetch(Host source) => source.Process is { } peer && _checks.Reaches(_host, peer)
        && ReadDatabase(peer) is { } bytes && TryReplace(bytes);

    private bool TryReplace(byte[] bytes)
    {
        string copy = Path.Combine(Host.Files.Snapshots, "tmp-fetched");
        using (IFile file = _host.Disk.Open(copy, FileAccessMode.Create))
        {
            file.Write(0, bytes);
            file.Sync();
        }

        LogState before = _repair.IsLogSuspect ? default : LogReader.Summarize(_host.Disk, Host.Files.Log).State;
        if (!_repair.TryReplace(copy, out string? finding))
        {
            World.Trace.Note(World.Now, _host.Id, TraceKind.Fault, more: finding);
            return false;
        }

        LogState after = LogReader.Summarize(_host.Disk, Host.Files.Log).State;
        if (after.Term < before.Term || (after.Term == before.Term && after.Vote != before.Vote))
            throw new SimulationFailedException($"the repair of member {_host.Id} changed {before} to {after}");
        _host.IsRotten = false;
        _checks.Count++;
        return true;
    }
}
