using Etcdserverpb;
using Kv.Files;
using Kv.Node.Tests.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Aged;

/// <summary>A store of about 25 MB whose pages are scattered: values of 1 to 7 kB, after as many random updates as it
/// has keys, and 20 compactions. Its disk has a cache for a third of it.</summary>
internal sealed class AgedStore : IDisposable
{
    public const int Keys = 4000;

    private const int Compactions = 20;

    private static readonly Lazy<byte[]> Contents = new(Age);

    private readonly SimulatedDisk _disk = StoreHarness.MakeDisk(1);

    public AgedStore()
    {
        using IFile file = _disk.Open(StoreHarness.Path, FileAccessMode.Create);
        file.Write(0, Contents.Value);
        file.Sync();
        Disk = new CountingDisk(_disk, cacheBytes: Bytes / 3);
    }

    public static long Bytes => Contents.Value.Length;

    public CountingDisk Disk { get; }

    public static string KeyOf(int number) => $"/items/{number:d6}";

    public void Dispose() => _disk.Dispose();

    private static byte[] Age()
    {
        var random = new Random(1);
        using SimulatedDisk disk = StoreHarness.MakeDisk(1);
        using var store = new StoreHarness(disk);
        for (int write = 1; write <= 2 * Keys; write++)
        {
            store.Put(KeyOf(write <= Keys ? write - 1 : random.Next(Keys)), new string('v', random.Next(1000, 7000)));
            if (write % (Keys / Compactions) != 0)
                continue;
            if (write > Keys)
                store.Apply(new CompactionRequest { Revision = store.Store.CurrentRevision });
            store.Settle();
        }

        byte[] contents = new byte[store.Backend.FileBytes];
        using IFile file = disk.Open(StoreHarness.Path, FileAccessMode.Read);
        file.Read(0, contents);
        return contents;
    }
}
