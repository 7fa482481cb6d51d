namespace Kv.Testing.Linearizability;

/// <summary>Records client operations and watch events for <see cref="LinearizabilityCheck"/>. Thread-safe. A client
/// that times out simply leaves its operation unanswered.</summary>
public sealed class History
{
    private readonly Lock _lock = new();
    private readonly List<Operation> _operations = [];
    private readonly SortedDictionary<long, Observation> _observations = [];
    private readonly List<EndedLease> _endedLeases = [];

    /// <summary>The revision of the empty store, which is 1 for a new store.</summary>
    public long FirstRevision { get; init; } = 1;

    public IReadOnlyList<Operation> Operations => _operations;

    public IEnumerable<Observation> Observations => _observations.Values;

    public IReadOnlyList<EndedLease> EndedLeases => _endedLeases;

    public Operation Call(int client, Request request, long now, bool isSerializable = false)
    {
        var operation = new Operation(client, request, now, isSerializable);
        lock (_lock)
            _operations.Add(operation);
        return operation;
    }

    public void Return(Operation operation, Answer answer, long now)
    {
        lock (_lock)
        {
            operation.Answer = answer;
            operation.Returned = now;
        }
    }

    /// <summary>Marks an operation as rejected. Call this only if it can never take effect.</summary>
    public void Refuse(Operation operation, long now)
    {
        lock (_lock)
        {
            operation.IsRefused = true;
            operation.Returned = now;
        }
    }

    /// <summary>Records the events of a revision, as received by a watcher of all keys. Only the first report is kept;
    /// reports from different watchers are not compared here.</summary>
    public void Observe(long revision, IReadOnlyList<ObservedChange> changes, long now)
    {
        lock (_lock)
            _observations.TryAdd(revision, new Observation(revision, changes, now));
    }

    /// <summary>Records a response that shows nothing but its header revision, such as that of a lease grant. The
    /// revision must have been current at some time during the call.</summary>
    public void Acknowledge(int client, long revision, long called, long now) =>
        Return(Call(client, new Request([]), called), new Answer(revision, Succeeded: true, []), now);

    /// <summary>Records that a lease's revocation was acknowledged. If it deleted keys, it created the response's
    /// header revision. Otherwise the lease had no keys at that revision. The request stays unanswered in the history,
    /// because the response does not show which of the two happened.</summary>
    public void EndLease(long lease, long revision, long now)
    {
        lock (_lock)
            _endedLeases.Add(new EndedLease(lease, revision, now));
    }
}
