using Kv.Files;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;

namespace Kv.Simulation.Tests.Faults;

/// <summary>Damages the page files of a minority, whether their members run or not.</summary>
internal sealed class Rot(SimulatedWorld world, Cluster cluster, int hostsMax)
{
    private const int PageBytes = 4096;
    private const int SectorBytes = 512;

    // An earlier state of each file, which a lost write brings back.
    private readonly Dictionary<ulong, byte[]> _earlier = [];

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
        if (victim.Disk.FileExists(Host.Files.PageFile))
            victim.UseDisk(() => Strike(victim));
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
