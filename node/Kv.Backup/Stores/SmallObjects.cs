namespace Kv.Backup;

/// <summary>Reads objects that fit in memory.</summary>
internal static class SmallObjects
{
    /// <summary>The caller must have checked the size.</summary>
    /// <returns>Null if the object was deleted after it was found, as retention may do at any time.</returns>
    public static async Task<ArraySegment<byte>?> TryReadAsync(
        this IObjectStore store, StoredObject found, CancellationToken token)
    {
        byte[] bytes = GC.AllocateUninitializedArray<byte>((int)found.Size);
        try
        {
            await using Stream content = await store.OpenAsync(found, token);
            int length = await content.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, token);
            return new ArraySegment<byte>(bytes, 0, length);
        }
        catch (IOException fault) when (fault is not StoreDeniedException)
        {
            if (await store.FindAsync(found.Key, token) is null)
                return null;
            throw;
        }
    }
}
