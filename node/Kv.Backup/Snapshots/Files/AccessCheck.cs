namespace Kv.Backup;

/// <summary>The result of <c>snapshot check</c>, printed as one line of JSON. The operator parses it. Each field names
/// the missing right, and is null if the operation works or could not be tried.</summary>
public sealed record AccessCheck(string? List, string? Write, string? Read, string? Delete)
{
    // The name is fixed, so that test objects do not accumulate in a bucket that forbids deletion.
    private const string TestName = ".access-check";

    public IEnumerable<string> Missing() => new[] { List, Write, Read, Delete }.OfType<string>().Distinct();

    /// <summary>Lists a folder, and writes, reads and deletes a small object in it.</summary>
    /// <exception cref="IOException">The store cannot be reached, or rejects the credentials.</exception>
    public static async Task<AccessCheck> RunAsync(
        IObjectStore store, string folder, CancellationToken cancellationToken)
    {
        string key = folder + TestName;
        StoredObject? stored = null;
        string? list = await TryAsync(async () =>
        {
            await foreach (StoredObject _ in store.ListAsync(folder, cancellationToken))
                break;
        });

        // Delete any earlier test object first. If it existed, the write test could pass without the permission.
        await TryAsync(async () =>
        {
            if (await store.FindAsync(key, cancellationToken) is { } left)
                await TryDeleteAsync(store, left, cancellationToken);
        });
        using var content = new MemoryStream("kv"u8.ToArray());
        string? write =
            await TryAsync(() => store.CreateAsync(key, StoredObject.NoMetadata, content, cancellationToken));
        string? read = await TryAsync(async () =>
        {
            if ((stored = await store.FindAsync(key, cancellationToken)) is null)
                return;
            await using Stream written = await store.OpenAsync(stored, cancellationToken);
            await written.CopyToAsync(Stream.Null, cancellationToken);
        });
        string? delete = stored is null ? null : await TryDeleteAsync(store, stored, cancellationToken);
        return new AccessCheck(list, write, read, delete);
    }

    // The store has just answered, so whatever it calls its refusal, snapshots can still be taken and restored.
    private static async Task<string?> TryDeleteAsync(IObjectStore store, StoredObject file, CancellationToken token)
    {
        try
        {
            return await TryAsync(() => store.DeleteAsync(file, token));
        }
        catch (IOException refusal)
        {
            return $"the bucket's permission ({refusal.Message})";
        }
    }

    private static async Task<string?> TryAsync(Func<Task> operation)
    {
        try
        {
            await operation();
            return null;
        }
        catch (StoreDeniedException denied)
        {
            return denied.Right;
        }
        catch (ObjectLockedException)
        {
            return null;
        }
    }
}
