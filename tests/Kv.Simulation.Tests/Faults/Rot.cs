using Kv.Files;
using Kv.Files.Log;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Store;
using Kv.Testing;

namespace Kv.Simulation.Tests.Faults;

/// <summary>Damages the files of a minority, whether their members run or not. Reads can fail on all hosts.</summary>
internal sealed class Rot(SimulatedWorld world, Cluster cluster, int hostsMax)
{
    private const int PageBytes = 4096;
    private const int SectorBytes = 512;

    // An earlier state of each file, which a lost write brings back.
    private readonly Dictionary<ulong, byte[]> _earlier = [];
    private readonly Dictionary<ulong, Dictionary<string, byte[]>> _earlierLogs = [];

    private enum RotKind
    {
        FlippedBit,
        LostWrite,
        MisdirectedWrite,
        ZeroedSector,
    }

    public int Count { get; private set; }

    public void Strike()
    {
        Host[] rotten = [.. cluster.Hosts.Where(static host => host.IsRotten)];
        Host[] choices = rotten.Length >= hostsMax ? rotten : [.. cluster.Hosts];
        Host victim = choices.FirstOrDefault(static host => host.Process is { View.IsLeader: true }) is { } leader
            && world.Chance(0.5) ? leader : world.Pick(choices);
        if (world.Chance(0.05))
            FailReads();
        if (victim.PutLogBack is not null || !victim.Disk.FileExists(Host.Files.PageFile))
            return;
        if (world.Chance(0.8))
            victim.UseDisk(() => Strike(victim));
        if (victim.Process is not { Member.Store.Backend.ConsistentIndex: > 0 })
            return;
        if (!_earlierLogs.TryGetValue(victim.Id, out Dictionary<string, byte[]>? log))
            _earlierLogs[victim.Id] = ReadLog(victim.Disk);
        else if (world.Chance(0.15))
            LoseEntries(victim, log);
        else if (world.Chance(0.2))
            DamageLog(victim);
        else if (world.Chance(0.1))
            victim.UseDisk(() => LoseDatabase(victim));
    }

    private static Dictionary<string, byte[]> ReadLog(SimulatedDisk disk) =>
        disk.List(Host.Files.Log).ToDictionary(static name => name, name =>
        {
            using IFile file = disk.Open(Path.Combine(Host.Files.Log, name), FileAccessMode.Read);
            byte[] bytes = new byte[file.Length];
            file.Read(0, bytes);
            return bytes;
        });

    private static void WriteLog(SimulatedDisk disk, Dictionary<string, byte[]> log)
    {
        (disk.CrashAtOperation, disk.FailNextSync) = (null, false);
        foreach (string name in disk.List(Host.Files.Log))
            disk.DeleteFile(Path.Combine(Host.Files.Log, name));
        foreach ((string name, byte[] bytes) in log)
        {
            using IFile file = disk.Open(Path.Combine(Host.Files.Log, name), FileAccessMode.Create);
            file.Write(0, bytes);
            file.Sync();
        }

        disk.SyncDirectory(Host.Files.Log);
    }

    // Only a loss that the database still shows can be detected, so any other is taken back.
    private void LoseEntries(Host host, Dictionary<string, byte[]> earlier)
    {
        host.Crash();
        Dictionary<string, byte[]> whole = ReadLog(host.Disk);
        ulong committed = LogReader.Summarize(host.Disk, Host.Files.Log).State.Commit;
        WriteLog(host.Disk, earlier);
        ulong applied = 0;
        if (Record.Exception(() => applied = StoreSnapshot.ReadIndex(host.Disk, Host.Files.PageFile)) is not null
            || applied <= LogReader.Summarize(host.Disk, Host.Files.Log).LastIndex
            || host.Disk.List(Host.Files.Snapshots).Any(name => name.EndsWith(".snap.db", StringComparison.Ordinal)))
        {
            WriteLog(host.Disk, whole);
            return;
        }

        world.Trace.Note(world.Now, host.Id, TraceKind.Fault, more: "an older WAL");
        (host.IsRotten, host.CommittedBeforeFault) = (true, committed);
        host.PutLogBack = () => WriteLog(host.Disk, whole);

        // Beside a WAL without snapshots, a missing database is simply built again.
        if (world.Chance(0.3) && LogReader.Summarize(host.Disk, Host.Files.Log).Snapshots.Any(each => each.Index > 0))
            LoseDatabase(host);
    }

    // Damage that looks like a torn last write cannot be detected, so it is taken back.
    private void DamageLog(Host host)
    {
        host.Crash();
        Dictionary<string, byte[]> whole = ReadLog(host.Disk), log = ReadLog(host.Disk);
        ulong committed = LogReader.Summarize(host.Disk, Host.Files.Log).State.Commit;
        string name = world.Pick([.. log.Keys.Where(static name => name.EndsWith(".wal", StringComparison.Ordinal))]);
        int at = world.Random.Next(UsedBytes(log[name]));
        if (world.Chance(0.6))
            log[name][at] ^= (byte)(1 << world.Random.Next(8));
        else if (world.Chance(0.6))
            log[name].AsSpan(at, Math.Min(SectorBytes, log[name].Length - at)).Clear();
        else
            log[name] = log[name][..(world.Chance(0.5) ? 0 : at)];
        WriteLog(host.Disk, log);
        if (Record.Exception(() => ReadAsAStartDoes(host)) is null)
        {
            WriteLog(host.Disk, whole);
            return;
        }

        world.Trace.Note(world.Now, host.Id, TraceKind.Fault, at, more: $"a damaged {name}");
        (host.IsRotten, host.CommittedBeforeFault) = (true, committed);
        host.PutLogBack = () => WriteLog(host.Disk, whole);
    }

    private static void ReadAsAStartDoes(Host host)
    {
        LogSummary summary = LogReader.Summarize(host.Disk, Host.Files.Log);
        LogSnapshot newest = summary.Snapshots.DefaultIfEmpty().MaxBy(static snapshot => snapshot.Index);
        LogReader.Read(host.Disk, Host.Files.Log, newest, host.Options.Log);
    }

    private void LoseDatabase(Host host)
    {
        world.Trace.Note(world.Now, host.Id, TraceKind.Fault, more: "an empty or missing database");
        host.Crash();
        host.IsRotten = true;
        _earlier.Remove(host.Id);
        if (world.Chance(0.5))
            host.Disk.DeleteFile(Host.Files.PageFile);
        else
            host.Disk.Open(Host.Files.PageFile, FileAccessMode.Create).Dispose();
    }

    private void FailReads()
    {
        const int InputOutput = 5;
        foreach (Host host in cluster.Hosts.Where(static host => host.Disk.ChangeUncachedRead is null))
        {
            int left = world.Random.Next(1, 5);
            host.HadReadErrors |= left > 2;
            host.Disk.ChangeUncachedRead = (_, _) =>
            {
                if (left-- > 0)
                    throw new IOException("input/output error", InputOutput);
                host.Disk.ChangeUncachedRead = null;
            };
        }
    }

    private void Strike(Host host)
    {
        using IFile file = host.Disk.Open(Host.Files.PageFile, FileAccessMode.ReadWrite);
        byte[] now = new byte[file.Length];
        file.Read(0, now);
        RotKind kind = world.Pick(Enum.GetValues<RotKind>());
        if (Draw(kind, now, _earlier.GetValueOrDefault(host.Id)) is var (offset, bytes))
        {
            world.Trace.Note(world.Now, host.Id, TraceKind.Fault, offset / PageBytes, offset % PageBytes, kind);
            host.IsRotten = true;
            Count++;
            file.Write(offset, bytes);
            file.Sync();
        }

        // The first pages of a new file have no checksum, and no write brings them back.
        if (host.Process is { Member.Store.Backend.ConsistentIndex: > 0 })
            _earlier[host.Id] = now;
    }

    private (int Offset, byte[] Bytes)? Draw(RotKind kind, byte[] now, byte[]? earlier)
    {
        int[] pages = [.. Enumerable.Range(0, now.Length / PageBytes).Where(page => UsedBytes(PageOf(now, page)) > 0)];
        if (kind == RotKind.LostWrite)
        {
            pages = [.. pages.Where(page => (page + 1) * PageBytes <= earlier?.Length
                && !PageOf(now, page).SequenceEqual(PageOf(earlier, page)))];
        }

        if (pages.Length == 0)
            return null;
        int target = world.Pick(pages);
        int used = UsedBytes(PageOf(now, target));

        // Half of the flips hit the header and the first elements, where a bit does the most.
        int at = (target * PageBytes) + world.Random.Next(world.Chance(0.5) ? Math.Min(used, 128) : used);
        return kind switch
        {
            RotKind.FlippedBit => (at, [(byte)(now[at] ^ (1 << world.Random.Next(8)))]),
            RotKind.LostWrite => (target * PageBytes, PageOf(earlier!, target).ToArray()),
            RotKind.MisdirectedWrite => (target * PageBytes, PageOf(now, world.Pick(pages)).ToArray()),
            _ => (at / SectorBytes * SectorBytes, new byte[SectorBytes]),
        };
    }

    private static ReadOnlySpan<byte> PageOf(byte[] file, int page) => file.AsSpan(page * PageBytes, PageBytes);

    private static int UsedBytes(ReadOnlySpan<byte> page) => page.LastIndexOfAnyExcept((byte)0) + 1;
}
