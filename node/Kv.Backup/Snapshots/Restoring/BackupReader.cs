using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Reads backups through a <see cref="BucketView"/>.</summary>
public static class BackupReader
{
    /// <summary>An error must fit in a container's termination message, which has 4 KiB.</summary>
    private const int ErrorLengthMax = 3600;

    /// <summary>Runs a command that only reads. If it fails after it has met a changed file, the error begins with
    /// that, because its own advice would be to restore less.</summary>
    /// <param name="read">Gets a view of a bucket, or a volume as it is.</param>
    public static async Task<T> ReadAsync<T>(IObjectStore store, DateTime? asOf, Func<IObjectStore, Task<T>> read)
    {
        if (store is not IVersionedStore bucket)
        {
            return asOf is null
                ? await read(store)
                : throw new CommandFailedException("a volume has no versions, so it cannot be read as of a time");
        }

        using var view = new BucketView(bucket, asOf);
        string? ofTime = asOf is null ? null : $"The bucket was read as it was before {asOf:u}; check that time.";
        try
        {
            return await read(view);
        }
        catch (MissingSnapshotException missing) when ((view.Advice ?? ofTime) is { } advice)
        {
            throw new MissingSnapshotException(missing.FileName!, $"no such object. {advice}");
        }
        catch (Exception fault) when (IsAboutContent(fault) && view.Advice is { } advice)
        {
            string text = $"{advice} With the changed files: {fault.Message}";
            throw new IOException(text[..Math.Min(text.Length, ErrorLengthMax)], fault);
        }
        catch (CommandFailedException fault) when (IsAboutContent(fault) && ofTime is not null)
        {
            throw new CommandFailedException($"{fault.Message.TrimEnd('.')}. {ofTime}") { Reason = fault.Reason };
        }
    }

    private static bool IsAboutContent(Exception fault) => fault is (IOException or CommandFailedException)
        and not (StoreDeniedException or MissingKeyException or ForeignSnapshotException);
}
