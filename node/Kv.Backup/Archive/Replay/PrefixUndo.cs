using System.Runtime.CompilerServices;
using Google.Protobuf;
using Mvccpb;

namespace Kv.Backup;

/// <summary>What an undo does with a key, or why it leaves it alone.</summary>
public enum UndoAction
{
    Create,
    Update,
    Delete,

    /// <summary>The key did not exist at the target moment, and --delete-new was not given.</summary>
    KeepNew,

    /// <summary>The key had a lease that has ended. Without the lease it would stay forever.</summary>
    LeaseEnded,

    /// <summary>The key has changed since the revision that was compared.</summary>
    Conflict,

    /// <summary>The cluster rejects the old value as too large, for example because its request limit was
    /// lowered.</summary>
    TooLarge,
}

/// <summary>The options of <c>archive undo</c>.</summary>
/// <param name="Revision">The revision of the cluster to compare with. Keys that have changed since are not written.
/// </param>
public sealed record UndoOptions(ByteString Prefix, long Revision)
{
    public Func<ByteString, bool> IsWanted { get; init; } = _ => true;

    public bool DeletesNew { get; init; }

    /// <summary>If false, the changes are only listed.</summary>
    public bool Writes { get; init; }
}

/// <summary>Compares a prefix in a replayed store with a running cluster, and writes the old values back in the order
/// in which the keys were created. A key often refers to an older one, and a client such as Kubernetes' garbage
/// collector deletes it if it sees it first.</summary>
public sealed class PrefixUndo(KeyReader old, MemberSession cluster, UndoOptions options)
{
    private const int WritesMax = 16;

    /// <param name="report">Gets each key that differs. A listing is in the order of the keys.</param>
    public async Task RunAsync(Action<UndoAction, ByteString> report, CancellationToken cancellationToken)
    {
        var writer = new UndoWriter(cluster, options);
        Queue<(Task<UndoAction> Outcome, ByteString Key)> running = new();
        IAsyncEnumerable<(KeyValue?, KeyValue?)> changes = CompareAsync(cancellationToken);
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

    private async IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> CompareAsync(
        [EnumeratorCancellation] CancellationToken token)
    {
        await using IAsyncEnumerator<KeyValue> past = ListAsync(old).GetAsyncEnumerator(token);
        await using IAsyncEnumerator<KeyValue> live =
            ListAsync(KeyReader.Of(cluster, options.Revision, token)).GetAsyncEnumerator(token);
        (bool hasPast, bool hasLive) = (await past.MoveNextAsync(), await live.MoveNextAsync());
        while (hasPast || hasLive)
        {
            int order = !hasLive ? -1 : !hasPast ? 1 : past.Current.Key.Span.SequenceCompareTo(live.Current.Key.Span);
            (KeyValue? then, KeyValue? now) = (order <= 0 ? past.Current : null, order >= 0 ? live.Current : null);
            if (then?.Value != now?.Value || then?.Lease != now?.Lease)
                yield return (then, now);
            hasPast = order <= 0 ? await past.MoveNextAsync() : hasPast;
            hasLive = order >= 0 ? await live.MoveNextAsync() : hasLive;
        }
    }

    private IAsyncEnumerable<KeyValue> ListAsync(KeyReader store) =>
        store.ListAsync(options.Prefix).Where(each => options.IsWanted(each.Key));
}
