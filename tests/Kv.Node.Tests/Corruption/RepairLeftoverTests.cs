using Kv.Files;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Corruption;

public sealed class RepairLeftoverTests
{
    private static readonly MemberFiles Files = new("/data");

    [Theory]
    [InlineData("confirmed", 2000, false)]
    [InlineData("confirmed", 1500, true)]
    [InlineData("unconfirmed", 200, false)]
    [InlineData("unconfirmed", 100, true)]
    [InlineData("closed", 200, false)]
    [InlineData("damaged", 0, false)]
    [InlineData("missing", 0, false)]
    public void Leftovers_go_when_a_usable_database_needs_their_room(string database, long freeMiB, bool areDeleted)
    {
        using var disk = new SimulatedDisk(new Random(1));
        disk.CreateDirectory(Files.Snapshots);
        disk.CreateDirectory(Files.Log);
        string[] deletable = [Files.DamagedPageFile, $"{Files.Log}/1.wal.broken"];
        string[] kept = [Files.OutvotedPageFile, $"{Files.Log}/1.wal", $"{Files.Log}/0.wal.replaced.broken"];
        foreach (string path in deletable.Concat(kept).Concat(database == "missing" ? [] : [Files.PageFile]))
            disk.Open(path, FileAccessMode.Create).Dispose();
        if (database == "unconfirmed")
            new MemberMarks(disk, Files).MarkCopy(7);
        if (database == "damaged")
            new MemberMarks(disk, Files).MarkDamage(new("found"));
        var leftovers = new RepairLeftovers(disk, Files, _ => freeMiB << 20);

        for (int round = 0; round < deletable.Length + kept.Length; round++)
            leftovers.DeleteOneIfNeeded(database == "closed" ? null : 1 << 30);

        Assert.Equal(areDeleted ? kept : [.. deletable, .. kept], deletable.Concat(kept).Where(disk.FileExists));
        Assert.Equal(freeMiB < 2000, leftovers.IsOutvotedInTheWay(1 << 30));
    }

    [Fact]
    public void A_start_on_a_full_volume_empties_the_copy_of_a_segment_but_keeps_its_name()
    {
        using var disk = new SimulatedDisk(new Random(1));
        disk.CreateDirectory(Files.Snapshots);
        disk.CreateDirectory(Files.Log);
        string copy = $"{Files.Log}/1.wal.broken";
        foreach (string path in new[] { Files.PageFile, Files.DamagedPageFile, copy })
        {
            using IFile file = disk.Open(path, FileAccessMode.Create);
            file.Write(0, "data"u8);
        }

        var leftovers = new RepairLeftovers(disk, Files, _ => 100 << 20);

        Assert.Equal(Files.DamagedPageFile, leftovers.DeleteOneIfNeeded(databaseBytes: null));
        Assert.Null(leftovers.DeleteOneIfNeeded(databaseBytes: null));
        using IFile emptied = disk.Open(copy, FileAccessMode.Read);
        Assert.Equal(0, emptied.Length);
    }
}
