using Kv.Testing;

namespace Kv.Node.Tests.Disk;

public sealed class FixtureTests
{
    [Fact]
    public void Archives_with_sparse_files_are_unpacked()
    {
        using TempDirectory unpacked = Fixture.Unpack("3.5.30-clean");
        string[] segments = Directory.GetFiles(unpacked["m1.etcd/member/wal"], "*.wal");
        Assert.Equal(64_000_000, new FileInfo(Assert.Single(segments)).Length);
        Assert.True(File.Exists(unpacked["m1.etcd/member/snap/db"]));
    }

    [Fact]
    public void Snapshot_and_expectation_fixtures_are_available()
    {
        using TempDirectory snapshot = Fixture.Decompress("3.5.30-snapshot.db");
        Assert.Equal(32, new FileInfo(snapshot["3.5.30-snapshot.db"]).Length % 512);
        Assert.True(Fixture.Json("3.5.30-expected").RootElement.TryGetProperty("variants", out _));
        Assert.Contains("3.5.30-clean", Fixture.Archives);
    }
}
