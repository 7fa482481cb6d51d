namespace Kv.Testing.Linearizability;

/// <summary>A revision with no acknowledged write, and the unanswered requests that may have created it.</summary>
/// <param name="number">The index in the list of gaps.</param>
/// <param name="candidates">Most likely first. Includes requests already assigned to other gaps.</param>
internal sealed class Gap(
    int number, KeySpaceModel before, IReadOnlyList<Unanswered> candidates, Influence influence)
{
    private HashSet<string>? _touchable;

    public int Number => number;

    public KeySpaceModel Before => before;

    public long Revision => before.Revision + 1;

    public IReadOnlyList<Unanswered> Candidates => candidates;

    /// <summary>The index of the next candidate to try.</summary>
    public int Next { get; set; }

    public Unanswered? Taken { get; set; }

    /// <summary>All keys that any candidate may write.</summary>
    public HashSet<string> Touchable => _touchable ??=
        [.. candidates.SelectMany(candidate => influence.WrittenBy(candidate.Operation.Request))];

    /// <summary>The groups of interchangeable requests from which one request has already been tried.</summary>
    public HashSet<string> Tried { get; } = [];

    /// <summary>The earlier gaps to backtrack to if no request fits this gap. Their choices ruled out its candidates.
    /// </summary>
    public SortedSet<int> Culprits { get; } = [];
}
