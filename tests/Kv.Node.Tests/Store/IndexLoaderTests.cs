using Kv.Files;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class IndexLoaderTests
{
    [Fact]
    public void The_index_comes_from_the_pass_that_verified_the_file()
    {
        using SimulatedDisk disk = StoreHarness.MakeDisk(1);
        using (var harness = new StoreHarness(disk))
        {
            harness.Put("a", "the value");
            harness.Settle();
        }

        using var backend = Backend.Open(disk, StoreHarness.Path, new() { CommitLane = new ManualLane() });
        using IFile file = disk.Open(StoreHarness.Path, FileAccessMode.ReadWrite);
        byte[] bytes = new byte[backend.FileBytes];
        file.Read(0, bytes);
        file.Write(bytes.AsSpan().IndexOf("the value"u8), "X"u8);

        // A second pass would take the checksum of the damaged value.
        var store = MvccStore.Open(backend, new FakeLeases(), new ManualLane());
        Assert.Throws<CorruptDataException>(() => store.TryGetAt("a"u8, store.CurrentRevision, out _));
    }
}
