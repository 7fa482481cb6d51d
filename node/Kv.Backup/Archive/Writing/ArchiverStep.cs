using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Runs one step of an archiver's jobs. A fault of the store or the cluster becomes a cause to report, and the
/// step is repeated later. Any other exception is a bug, and ends the archiver.</summary>
internal static class ArchiverStep
{
    public static bool IsExpected(Exception fault) =>
        fault is IOException or CommandFailedException or UnauthorizedAccessException or InvalidDataException;

    /// <returns>Why the step failed; null if it did not.</returns>
    public static async Task<string?> TryAsync(Func<CancellationToken, Task> step, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        try
        {
            await step(token);
            return null;
        }
        catch (Exception fault) when (IsExpected(fault))
        {
            token.ThrowIfCancellationRequested();
            return fault.Message;
        }
    }
}
