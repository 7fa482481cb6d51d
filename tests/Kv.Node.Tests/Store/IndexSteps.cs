using Kv.Store;

namespace Kv.Node.Tests.Store;

/// <summary>Uses a key index without rows, and so without checksums.</summary>
internal static class IndexSteps
{
    public static KeyState Put(this KeyIndex index, ReadOnlySpan<byte> key, Revision revision)
    {
        KeyState state = index.StateAfterPut(key, revision);
        index.Put(key, state);
        return state;
    }

    public static bool Delete(this KeyIndex index, ReadOnlySpan<byte> key, Revision revision)
    {
        bool isLive = index.TryGet(key, revision.Main, out _);
        if (isLive)
            index.Delete(key, new RowId(revision.Main, (int)revision.Sub, Checksum: 0));
        return isLive;
    }

    public static bool Contains(this KeyIndex index, ReadOnlySpan<byte> key, Revision revision) =>
        index.FindRow(key, revision) is not null;
}
