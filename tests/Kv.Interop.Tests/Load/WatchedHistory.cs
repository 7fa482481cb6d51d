using System.Diagnostics;
using Mvccpb;

namespace Kv.Interop.Tests.Load;

/// <summary>Records the events of each revision. The first watcher to report a revision defines it, and watchers on
/// other members must report the same. At the end, every client response is checked against this history.</summary>
internal sealed class WatchedHistory(long first)
{
    private const int FaultsMax = 20;

    private readonly Lock _lock = new();
    private readonly List<Event[]> _changes = [];
    private readonly List<Claim> _claims = [];
    private readonly List<string> _faults = [];
    private readonly Stopwatch _pausing = Stopwatch.StartNew();
    private long _acknowledged = first - 1;

    /// <summary>The revision of the first change.</summary>
    public long First => first;

    /// <summary>The highest revision that any client has seen. A later request must not return a lower one.</summary>
    public long Acknowledged
    {
        get
        {
            lock (_lock)
                return _acknowledged;
        }
    }

    /// <summary>The longest time in which no client saw a new revision.</summary>
    public TimeSpan LongestPause { get; private set; }

    /// <summary>Records a revision that a watcher received. Each watcher must report all revisions in order.</summary>
    public void Tell(string watcher, long revision, Event[] changes)
    {
        lock (_lock)
        {
            int at = (int)(revision - first);
            if (at == _changes.Count)
                _changes.Add(changes);
            else if (at < _changes.Count && !_changes[at].SequenceEqual(changes))
                Fail($"{watcher} reported {revision} as {Text(changes)}, another as {Text(_changes[at])}");
        }
    }

    /// <summary>Records the value, or absence, of a key that a client saw at this revision.</summary>
    public void Note(long revision, string key, KeyValue? keyValue)
    {
        lock (_lock)
            _claims.Add(new Claim(revision, key, keyValue?.Value.ToStringUtf8(), keyValue?.ModRevision ?? 0));
        Note(revision);
    }

    public void Fail(string fault)
    {
        lock (_lock)
        {
            if (_faults.Count < FaultsMax)
                _faults.Add(fault);
        }
    }

    /// <summary>Replays all changes and checks the clients' observations at each revision.</summary>
    public void MustBeTrue()
    {
        lock (_lock)
        {
            Dictionary<string, KeyValue> keys = [];
            ILookup<long, Claim> claims = _claims.ToLookup(claim => claim.Revision);
            for (int at = 0; at < _changes.Count; at++)
            {
                foreach (Event change in _changes[at])
                {
                    string key = change.Kv.Key.ToStringUtf8();
                    if (change.Type == Event.Types.EventType.Put)
                        keys[key] = change.Kv;
                    else if (!keys.Remove(key))
                        Fail($"{first + at} deletes {key}, which is not there");
                }

                foreach (Claim claim in claims[first + at])
                {
                    KeyValue? keyValue = keys.GetValueOrDefault(claim.Key);
                    if (keyValue?.Value.ToStringUtf8() != claim.Value || (keyValue?.ModRevision ?? 0) != claim.Modified)
                        Fail($"a client was told {claim}, but it was {keyValue}");
                }
            }

            if (Acknowledged >= first + _changes.Count)
                Fail($"a client was told of {Acknowledged}, watchers of {first + _changes.Count - 1}");
            Assert.True(_faults.Count == 0, string.Join('\n', _faults));
        }
    }

    private void Note(long revision)
    {
        lock (_lock)
        {
            if (revision <= _acknowledged)
                return;
            _acknowledged = revision;
            if (_pausing.Elapsed > LongestPause)
                LongestPause = _pausing.Elapsed;
            _pausing.Restart();
        }
    }

    private static string Text(Event[] changes) => string.Join("; ", changes.AsEnumerable());

    private sealed record Claim(long Revision, string Key, string? Value, long Modified);
}
