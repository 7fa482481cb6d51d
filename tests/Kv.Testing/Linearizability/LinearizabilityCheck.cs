namespace Kv.Testing.Linearizability;

/// <summary>Checks whether a history is linearizable (Herlihy and Wing). In general this requires a search over all
/// orders (Wing and Gong), but here the revisions in the responses determine the order. Only gaps need a search. A gap
/// is a revision created by some request that got no response.
/// <para>If a later read of a key contradicts the choice for a gap, the search jumps back to the last gap that could
/// affect that key (Prosser's conflict-directed backjumping). The result is exact, and the run time is nearly linear in
/// the length of the history.</para></summary>
public sealed class LinearizabilityCheck
{
    // One simulated history in about 100,000 needs more than 300,000 steps, which take three seconds.
    private const int StepsMax = 3_000_000;

    private readonly HistoryOrder _order;
    private readonly Evidence _evidence;
    private readonly Influence _influence;
    private readonly List<Gap> _gaps = [];
    private readonly Dictionary<Unanswered, Gap> _takenBy = [];
    private readonly int _stepsMax;
    private KeySpaceModel _model;
    private Mismatch? _furthest;
    private int _steps;

    private LinearizabilityCheck(History history, int stepsMax)
    {
        _stepsMax = stepsMax;
        _order = HistoryOrder.Of(history);
        _evidence = Evidence.Of(history);
        _influence = Influence.Of(history);
        _model = KeySpaceModel.Empty(history.FirstRevision);
        foreach (Unanswered request in _order.UnansweredWrites)
        {
            request.PinnedTo = request.Operation.Request.Then is [Linearizability.Step.EndLease end]
                ? history.EndedLeases.FirstOrDefault(ended => ended.Lease == end.Lease)?.By
                : _evidence.PinOf(request.Operation.Request);
        }
    }

    public static Verdict Run(History history, int stepsMax = StepsMax)
    {
        var check = new LinearizabilityCheck(history, stepsMax);
        return check._order.Finding is { } finding ? new Verdict(VerdictKind.Violated, finding) : check.Follow();
    }

    private Verdict Follow()
    {
        bool fits = Compare(_model, by: null) is null;
        while (fits && _model.Revision < _order.Last && _steps < _stepsMax)
            fits = Step() is not { } culprits || TryOtherwise(culprits);

        if (_steps >= _stepsMax)
            return new Verdict(VerdictKind.Undecided, $"given up after {_steps} steps; {_furthest}");
        return fits ? Verdict.Linearizable : new Verdict(VerdictKind.Violated, _furthest!.ToString());
    }

    /// <summary>Advances by one revision. On a mismatch, returns the gaps where a different choice might help.
    /// </summary>
    private SortedSet<int>? Step()
    {
        _steps++;
        long revision = _model.Revision + 1;
        return _order.WriteAt(revision) is { } write ? Step(write) : StepIntoGap(revision);
    }

    private SortedSet<int>? Step(Operation write)
    {
        ModelStep step = _model.Run(write.Request);
        Mismatch? mismatch = step.Answer.Matches(write.Answer!)
            ? Go(step, write)
            : Note(
                _model.Revision + 1,
                _influence.KeysOf(write.Request),
                $"the answer should be '{step.Answer}':\n  {write}");
        return mismatch is null ? null : CulpritsOf(mismatch, _gaps.Count);
    }

    private SortedSet<int>? StepIntoGap(long revision)
    {
        var gap = new Gap(_gaps.Count, _model, CandidatesFor(revision), _influence);
        _gaps.Add(gap);
        if (TryNext(gap))
            return null;
        _gaps.RemoveAt(gap.Number);
        return gap.Culprits;
    }

    // Jumps back to the latest gap in the conflict set. Later choices did not contribute to the conflict.
    private bool TryOtherwise(SortedSet<int> culprits)
    {
        while (culprits.Count > 0 && _steps < _stepsMax)
        {
            Gap gap = _gaps[culprits.Max];
            BackTo(gap);
            culprits.Remove(gap.Number);
            gap.Culprits.UnionWith(culprits);
            if (TryNext(gap))
                return true;
            culprits = gap.Culprits;
            _gaps.RemoveAt(gap.Number);
        }

        return false;
    }

    private void BackTo(Gap gap)
    {
        for (int later = _gaps.Count - 1; later >= gap.Number; later--)
        {
            if (_gaps[later].Taken is { } taken)
                _takenBy.Remove(taken);
        }

        _gaps.RemoveRange(gap.Number + 1, _gaps.Count - gap.Number - 1);
        gap.Taken = null;
        _model = gap.Before;
    }

    private bool TryNext(Gap gap)
    {
        while (gap.Next < gap.Candidates.Count && _steps < _stepsMax)
        {
            _steps++;
            Unanswered candidate = gap.Candidates[gap.Next++];
            if (_takenBy.TryGetValue(candidate, out Gap? other))
            {
                gap.Culprits.Add(other.Number);
                continue;
            }

            if (_evidence.EquivalenceKeyOf(candidate.Operation.Request) is { } likeness && !gap.Tried.Add(likeness))
                continue;
            if (Try(gap, candidate) is not { } mismatch)
                return true;
            gap.Culprits.UnionWith(CulpritsOf(mismatch, gap.Number));
        }

        string seen = _order.ObservationOf(gap.Revision) is { } observation
            ? $", in which was seen: {string.Join(", ", observation.Changes)}"
            : "";
        if (_furthest is null || gap.Revision >= _furthest.Revision)
            _furthest = new Mismatch(gap.Revision, [], $"nothing that may have happened explains it{seen}");
        return false;
    }

    private Mismatch? Try(Gap gap, Unanswered candidate)
    {
        Operation operation = candidate.Operation;
        ModelStep step = gap.Before.Run(operation.Request);
        if (!step.IsWrite || !_evidence.Allows(gap.Revision, step.Changes))
            return new Mismatch(gap.Revision, _influence.KeysOf(operation.Request), "");
        if (Go(step, operation) is { } mismatch)
        {
            mismatch.Keys.UnionWith(_influence.KeysOf(operation.Request));
            return mismatch;
        }

        gap.Taken = candidate;
        _takenBy.Add(candidate, gap);
        return null;
    }

    private Mismatch? Go(in ModelStep step, Operation by)
    {
        Mismatch? mismatch = Compare(step.After, step.Changes, by) ?? Compare(step.After, by);
        if (mismatch is null)
            _model = step.After;
        return mismatch;
    }

    private Mismatch? Compare(KeySpaceModel model, IReadOnlyList<ObservedChange> changes, Operation by)
    {
        if (_order.ObservationOf(model.Revision) is not { } observation || observation.Changes.SequenceEqual(changes))
            return null;
        HashSet<string> keys =
            [.. _influence.KeysOf(by.Request), .. observation.Changes.Select(static each => each.Key)];
        return Note(model.Revision, keys, $"a watcher saw '{string.Join(", ", observation.Changes)}' of\n  {by}");
    }

    /// <summary>Compares the model with all responses at its revision.</summary>
    private Mismatch? Compare(KeySpaceModel model, Operation? by)
    {
        long revision = model.Revision;
        foreach (Operation read in _order.ReadsAt(revision))
        {
            ModelStep step = model.Run(read.Request);
            if (!step.Answer.Matches(read.Answer!))
            {
                return Note(
                    revision,
                    _influence.KeysOf(read.Request),
                    $"the answer should be '{step.Answer}', after {by}:\n  {read}");
            }
        }

        foreach ((Operation read, Step.Get get) in _order.PastReadsOf(revision))
        {
            var expected = Answer.OfGet(read.Answer!.Revision, model.Find(get.Key));
            if (!expected.Matches(read.Answer))
                return Note(revision, [get.Key], $"then it was '{model.Find(get.Key)}':\n  {read}");
        }

        foreach (EndedLease ended in _order.LeasesEndedBy(revision))
        {
            if (model.HasKeysOf(ended.Lease))
                return Note(revision, [.. _influence.KeysOf(ended.Lease)], $"{ended} still has keys");
        }

        return null;
    }

    // Among equally ranked requests, try the most recent first, because requests usually take effect soon after the
    // call.
    private List<Unanswered> CandidatesFor(long revision)
    {
        var ranked = new List<(int Rank, int Age, Unanswered Request)>();
        foreach (Unanswered request in _order.UnansweredWrites)
        {
            if (request.Floor >= revision)
                break; // this and all later requests started after the revision was seen
            bool isElsewhere = request.PinnedTo is { } pin && pin != revision;
            if (!isElsewhere && _evidence.Rank(request.Operation.Request, revision) is { } rank)
                ranked.Add((rank, -request.Number, request));
        }

        ranked.Sort(static (left, right) => (left.Rank, left.Age).CompareTo((right.Rank, right.Age)));
        return [.. ranked.Select(static each => each.Request)];
    }

    /// <summary>Returns the gaps before the given one where a different choice could have avoided the mismatch.
    /// </summary>
    private SortedSet<int> CulpritsOf(Mismatch mismatch, int before)
    {
        var culprits = new SortedSet<int>();
        Dictionary<string, long> causes = _influence.CausesOf(mismatch.Keys, mismatch.Revision);
        foreach (Gap gap in _gaps.Take(before))
        {
            if (gap.Touchable.Any(key => causes.TryGetValue(key, out long since) && since < gap.Revision))
                culprits.Add(gap.Number);
        }

        return culprits;
    }

    // Keeps the mismatch at the highest revision, which best explains a failure.
    private Mismatch Note(long revision, HashSet<string> keys, string finding)
    {
        var mismatch = new Mismatch(revision, keys, finding);
        if (_furthest is null || revision > _furthest.Revision)
            _furthest = mismatch;
        return mismatch;
    }

    /// <summary>A contradiction between the model and the history, and the keys involved.</summary>
    private sealed record Mismatch(long Revision, HashSet<string> Keys, string Finding)
    {
        public override string ToString() => $"at revision {Revision}, {Finding}";
    }
}
