using System.Globalization;
using Kv.Files;
using Kv.Primitives;
using Kv.Raft;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;

namespace Kv.Simulation.Tests.Faults;

/// <summary>Starts members on copies of other members' disks. A clone reaches every member, but no peer URL leads to
/// it. Each member decides with the real <see cref="ProcessClaims"/> whose messages it takes and who gets its streams.
/// The lookups follow the transport's, and are subject to the run's other faults.</summary>
internal sealed class Clones : IDisposable
{
    private const int ClonesMax = 3;

    private static readonly TimeSpan Redial = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan FirstMost = TimeSpan.FromSeconds(6);

    private readonly SimulatedWorld _world;
    private readonly Cluster _cluster;
    private readonly bool _isChecked;
    private readonly List<Host> _clones = [];
    private readonly Dictionary<MemberProcess, string> _ids = [];
    private readonly Dictionary<(MemberProcess At, ulong Member), Guard> _guards = [];

    /// <param name="isChecked">If false, members admit every process, as etcd does.</param>
    public Clones(SimulatedWorld world, Cluster cluster, bool isChecked)
    {
        _world = world;
        _cluster = cluster;
        _isChecked = isChecked;
        cluster.Network.Divert = (from, message) => Divert(cluster.Find(from)!.Process, message);
        for (int left = world.Random.Next(1, ClonesMax + 1); left > 0; left--)
            world.After(world.Between(TimeSpan.Zero, FirstMost), Add);
        world.After(Redial, Dial);
    }

    /// <summary>The number of lookups that ended with the refusal of a clone.</summary>
    public int Refusals { get; private set; }

    public void Dispose()
    {
        foreach (Host clone in _clones)
        {
            clone.Process?.End();
            clone.Disk.Dispose();
        }
    }

    private void Add()
    {
        if (_cluster.Running is not [_, ..] running)
            return;
        Host original = _world.Pick(running).Host;
        var network = new SimulatedNetwork(_world, TimeSpan.Zero);
        var plan = new HostPlan(original.Id, original.Founders, original.Options);
        var clone = new Host(_world, network, _cluster.Rules, plan);
        network.Connect(clone);
        network.Divert = (_, message) =>
        {
            if (clone.Process is { } process && _cluster.Find(message.To.Value)?.Process is { } receiver)
                Claim(receiver, process, () => receiver.Host.Receive(message));
            return true;
        };

        // Reading the disk must not use up a fault that is planned for the original.
        (long? crash, original.Disk.CrashAtOperation) = (original.Disk.CrashAtOperation, null);
        Copy(original.Disk, clone.Disk, Host.Files.Root);
        original.Disk.CrashAtOperation = crash;
        _world.Trace.Note(_world.Now, original.Id, TraceKind.Fault, more: "cloned");
        _clones.Add(clone);
        clone.Start();
    }

    private static void Copy(IDisk from, IDisk to, string path)
    {
        if (from.DirectoryExists(path))
        {
            to.CreateDirectory(path);
            foreach (string name in from.List(path))
                Copy(from, to, Path.Combine(path, name));
            return;
        }

        using IFile source = from.Open(path, FileAccessMode.Read);
        using IFile copy = to.Open(path, FileAccessMode.Create);
        byte[] content = new byte[source.Length];
        source.Read(0, content);
        copy.Write(0, content);
    }

    // Every process keeps asking for the streams of each member, and the last one to be admitted gets them.
    private void Dial()
    {
        MemberProcess[] all = [.. _cluster.Running, .. _clones.Select(clone => clone.Process).OfType<MemberProcess>()];
        _world.Random.Shuffle(all);
        foreach (MemberProcess receiver in _cluster.Running)
        {
            foreach (MemberProcess process in all.Where(each => each.Host.Id != receiver.Host.Id))
            {
                if (IsClone(process) || Reaches(process, receiver.Host) is not null)
                    Claim(receiver, process, () => GuardOf(receiver, process.Host.Id).Reader = process);
            }
        }

        _world.After(Redial, Dial);
    }

    // Returns false if the message takes its usual way.
    private bool Divert(MemberProcess? sender, Message message)
    {
        if (sender is null)
            return false;
        if (GuardOf(sender, message.To.Value).Reader is { HasEnded: false } reader && IsClone(reader))
        {
            _world.After(LinkOf(sender, reader).Draw(), () => reader.Host.Receive(message));
            return true;
        }

        return _cluster.Find(message.To.Value)?.Process is { } receiver && !IsAdmitted(receiver, sender);
    }

    private bool IsAdmitted(MemberProcess receiver, MemberProcess process) =>
        !_isChecked || GuardOf(receiver, process.Host.Id).Claims.Current == IdOf(process);

    // The answers of a lookup are old by the time they arrive.
    private void Claim(MemberProcess receiver, MemberProcess process, Action admit)
    {
        Func<bool> decide = IsAdmitted(receiver, process) ? () => true : LookUp(receiver, process);
        receiver.After(LinkOf(process, receiver).Draw(), () =>
        {
            if (decide() && IsAdmitted(receiver, process))
                admit();
            else if (IsClone(process))
                Refusals++;
        });
    }

    private Func<bool> LookUp(MemberProcess receiver, MemberProcess process)
    {
        ulong member = process.Host.Id;
        Guard guard = GuardOf(receiver, member);
        if (guard.Writer is { } writer && Reaches(receiver, writer.Host) != writer)
        {
            guard.Writer = null;
            guard.Claims.CloseStream();
        }

        if (Reaches(receiver, _cluster.Find(member)!) is { } found)
            return () => Confirm(guard, found);
        ProcessWitness[] witnesses =
        [
            .. _cluster.Running
                .Where(each => each != receiver && Lists(receiver, each.Host.Id))
                .Where(each => Reaches(receiver, each.Host) == each)
                .Select(each => new ProcessWitness(
                    GuardOf(each, member).Claims.Confirmed, Lists(each, member), IsAnonymous: false)),
        ];
        bool isListed = Lists(receiver, member);
        return () => guard.Claims.TryInfer(IdOf(process), witnesses, isListed);
    }

    private bool Confirm(Guard guard, MemberProcess found)
    {
        if (guard.Writer is not null || _world.Chance(0.5))
            return guard.Claims.TryConfirm(IdOf(found));
        guard.Writer = found;
        return guard.Claims.TryOpenStream(IdOf(found));
    }

    // A member starts with the founders, or with the member list that it was given when it joined.
    private static bool Lists(MemberProcess process, ulong member) =>
        member < process.Host.Id
        || process.Host.Founders.Any(founder => founder.Id == member)
        || process.Member.Store.Members.Find(member) is not null;

    // The process that answers a request to the host.
    private MemberProcess? Reaches(MemberProcess from, Host to) =>
        to.Process is { IsPaused: false } process && !LinkOf(from, process).IsCut && !LinkOf(process, from).IsCut
            ? process
            : null;

    private Link LinkOf(MemberProcess from, MemberProcess to) => _cluster.Network[from.Host.Id, to.Host.Id];

    private bool IsClone(MemberProcess process) => _clones.Contains(process.Host);

    private string IdOf(MemberProcess process)
    {
        if (!_ids.TryGetValue(process, out string? id))
            _ids[process] = id = _ids.Count.ToString(CultureInfo.InvariantCulture);
        return id;
    }

    private Guard GuardOf(MemberProcess at, ulong member)
    {
        if (!_guards.TryGetValue((at, member), out Guard? guard))
            _guards[(at, member)] = guard = new Guard();
        return guard;
    }

    /// <summary>What one process knows about one other member.</summary>
    private sealed class Guard
    {
        public ProcessClaims Claims { get; } = new();

        /// <summary>The process that gets the messages for that member.</summary>
        public MemberProcess? Reader { get; set; }

        /// <summary>The process that has a stream open from that member.</summary>
        public MemberProcess? Writer { get; set; }
    }
}
