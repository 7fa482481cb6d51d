using Kv.Backup;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>Whole objects as arrays.</summary>
internal static class StoreContent
{
    public static byte[] Random(int length, int seed = 1)
    {
        byte[] bytes = new byte[length];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }

    /// <param name="atEnd">Runs when the store has read all bytes, but not yet seen their end.</param>
    public static async Task<bool> CreateAsync(
        this IObjectStore store, string key, byte[] bytes, Func<Task>? atEnd = null)
    {
        using var content = new WatchedStream(bytes, atEnd);
        return await store.CreateAsync(
            key, new Dictionary<string, string> { ["kv-owner"] = "me" }, content, CancellationToken.None);
    }

    /// <summary>Returns null if there is no such object.</summary>
    public static async Task<byte[]?> ReadAsync(this IObjectStore store, string key)
    {
        if (await store.FindAsync(key, CancellationToken.None) is not { } stored)
            return null;
        await using Stream content = await store.OpenAsync(stored, CancellationToken.None);
        using var copy = new MemoryStream();
        await content.CopyToAsync(copy);
        return copy.ToArray();
    }

    public static async Task<string[]> KeysAsync(this IObjectStore store, string prefix) =>
    [
        .. (await store.ListAsync(prefix, CancellationToken.None).ToListAsync())
            .Select(each => each.Key).Order(StringComparer.Ordinal),
    ];

    private sealed class WatchedStream(byte[] bytes, Func<Task>? atEnd) : MemoryStream(bytes)
    {
        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (Position == Length && atEnd is not null)
                await atEnd();
            return Read(buffer.Span);
        }
    }
}
