using Google.Protobuf;
using Mvccpb;

namespace Kv.Backup;

/// <summary>Writes the values of a replayed store back into a running cluster, in the order in which the keys were
/// created. A key often refers to an older one, and a client may reject or delete it if it sees it first.</summary>
public sealed class PrefixUndo(KeyReader old, MemberSession cluster, UndoOptions options)
{
    private const int WritesMax = 16;

    /// <param name="changes">The differences that <see cref="UndoOptions.CompareAsync"/> has found.</param>
    /// <param name="report">Gets each key that differs. A listing is in the order of the keys.</param>
    public async Task RunAsync(
        IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> changes,
        Action<UndoAction, ByteString> report,
        CancellationToken cancellationToken)
    {
        var writer = new UndoWriter(cluster, options);
        Queue<(Task<UndoAction> Outcome, ByteString Key)> running = new();
        try
        {
            await foreach ((KeyValue? then, KeyValue? now) in options.Writes ? InOrderAsync(changes) : changes)
            {
                running.Enqueue((writer.UndoAsync(then, now, cancellationToken), (then ?? now)!.Key));
                await ReportAsync(writer.IsHeldUp ? 0 : WritesMax - 1);
            }

            await ReportAsync(0);
        }
        finally
        {
            // Writes that were under way when another one failed must be reported too.
            await Task.WhenAll(running.Select(Task (each) => each.Outcome))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var (done, key) in running.Where(each => each.Outcome.IsCompletedSuccessfully))
                report(await done, key);
        }

        async Task ReportAsync(int leaving)
        {
            while (running.Count > leaving && running.Dequeue() is var (outcome, key))
                report(await outcome, key);
        }
    }

    /// <summary>Returns the keys that did not exist first, because their deletion makes room, and then the others, the
    /// oldest first. It holds no values meanwhile, because they may not fit in memory.</summary>
    private async IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> InOrderAsync(
        IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> changes)
    {
        List<(long Created, ByteString Key, long? Modified)> puts = [];
        await foreach ((KeyValue? then, KeyValue? now) in changes)
        {
            if (then is null)
                yield return (then, now);
            else
                puts.Add((then.CreateRevision, then.Key, now?.ModRevision));
        }

        foreach ((_, ByteString key, long? modified) in puts.OrderBy(each => each.Created))
        {
            KeyValue? now = modified is { } revision ? new() { Key = key, ModRevision = revision } : null;
            yield return (await old.GetAsync(key), now);
        }
    }
}
