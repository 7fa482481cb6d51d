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
    [InlineData("closed", 100, true)]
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
}
