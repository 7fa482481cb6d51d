using System.Collections.Concurrent;
using Google.Protobuf;

namespace Kv.Interop.Tests.Crashes;

/// <summary>Records sent and acknowledged writes, to verify a node's history after a crash. Each write creates one
/// revision and every put is unique. A correct history therefore has no gaps or duplicates, and has every acknowledged
/// write at its revision.</summary>
public sealed class WrittenHistory
{
    private readonly ConcurrentDictionary<string, int> _sent = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<long, string> _acknowledged = new();
    private TaskCompletionSource _first = NewSource();

    /// <summary>The last verified revision.</summary>
    public long Verified { get; private set; } = 1;

    public int AcknowledgedCount => _acknowledged.Count;

    /// <summary>Completes on the first acknowledgement after the last check.</summary>
    public Task First => _first.Task;

    /// <summary>Builds a string that identifies a write in both requests and watch events.</summary>
    public static string Name(Mvccpb.Event.Types.EventType type, ByteString key, ByteString value) =>
        type == Mvccpb.Event.Types.EventType.Delete
            ? $"delete {key.ToStringUtf8()}"
            : $"put {key.ToStringUtf8()} {value.Length} {value.ToStringUtf8()[..Math.Min(value.Length, 24)]}";

    public void Sent(string write) => _sent.AddOrUpdate(write, 1, (_, count) => count + 1);

    public void Acknowledged(long revision, string write)
    {
        bool isNew = _acknowledged.TryAdd(revision, write);
        Assert.True(isNew, $"Revision {revision} was given twice: to {write} and {_acknowledged[revision]}.");
        _first.TrySetResult();
    }

    /// <summary>Verifies the watch events after <see cref="Verified"/>.</summary>
    public void Check(IReadOnlyList<Mvccpb.Event> events, long current)
    {
        long expected = Verified + 1;
        foreach (Mvccpb.Event change in events)
        {
            Assert.Equal(expected, change.Kv.ModRevision);
            CheckEvent(change, expected);
            expected++;
        }

        Assert.Equal(current + 1, expected);
        long lost = _acknowledged.Keys.DefaultIfEmpty().Max();
        Assert.True(lost <= current, $"Revision {lost} was acknowledged, and the history ends at {current}.");
        Verified = current;
        _acknowledged.Clear();
        _first = NewSource();
    }

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void CheckEvent(Mvccpb.Event change, long revision)
    {
        string found = Name(change.Type, change.Kv.Key, change.Kv.Value);
        int left = _sent.AddOrUpdate(found, -1, (_, count) => count - 1);
        Assert.True(left >= 0, $"Revision {revision} holds '{found}' more often than it was sent.");
        if (_acknowledged.TryGetValue(revision, out string? promised))
            Assert.Equal(promised, found);
    }
}
