using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>What the check of a received database file has loaded, so that installing the file need not read it again.
/// </summary>
public sealed class CheckedStore
{
    private CheckedStore(FilePassResult pass, IndexLoader keys) => (Pass, Keys) = (pass, keys);

    internal FilePassResult Pass { get; }

    internal IndexLoader Keys { get; }

    /// <summary>Checks all rows. Returns null if the memory had no room for their index.</summary>
    /// <exception cref="Files.CorruptDataException">The file is damaged.</exception>
    internal static CheckedStore? Check(ReadTransaction read, Func<bool> hasRoom, Action<long>? onProgress)
    {
        var loader = new LoaderWithinRoom(hasRoom);
        FilePassResult pass = read.RunPass(new FilePassOptions { Loader = loader, OnProgress = onProgress });
        pass.RequireSoundRows();
        return loader.Keys is null ? null : new CheckedStore(pass, loader.Keys);
    }

    // The member still has its old index. If it runs out of memory after the file is installed, it restarts with only
    // the new one. If it ran out here, it would receive the file again and again.
    private sealed class LoaderWithinRoom(Func<bool> hasRoom) : IRowLoader
    {
        private const long BytesBetweenLooks = 256 * 1024;

        private long _bytesUntilLook;

        public IndexLoader? Keys { get; private set; } = new();

        public ReadOnlySpan<byte> Bucket => StoreBuckets.Name(StoreBucket.Key);

        public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint term)
        {
            _bytesUntilLook -= key.Length + value.Length;
            if (_bytesUntilLook < 0)
            {
                _bytesUntilLook = BytesBetweenLooks;
                if (!hasRoom())
                    Keys = null;
            }

            Keys?.Add(key, value, term);
        }
    }
}
