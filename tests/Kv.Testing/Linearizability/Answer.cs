namespace Kv.Testing.Linearizability;

/// <summary>A key's value with its create revision, mod revision, version and lease.</summary>
public readonly record struct StoredValue(string Value, long Created, long Modified, long Version, long Lease = 0)
{
    public override string ToString() =>
        $"{Value} (created {Created}, modified {Modified}, version {Version}"
        + (Lease != 0 ? $", lease {Lease})" : ")");
}

/// <summary>The result of one step. Found is the value that a get returned, or null. Deleted is the number of keys
/// removed by a delete or a lease's end. A put has no result.</summary>
public readonly record struct StepAnswer(StoredValue? Found = null, int Deleted = 0);

/// <summary>The response that a client received.</summary>
/// <param name="Revision">The header revision: the one that a write created, or the one that a read saw.</param>
/// <param name="Succeeded">Whether the conditions held.</param>
/// <param name="Steps">One result for each executed step.</param>
public sealed record Answer(long Revision, bool Succeeded, IReadOnlyList<StepAnswer> Steps)
{
    public static Answer OfPut(long revision) => new(revision, Succeeded: true, [default]);

    public static Answer OfDelete(long revision, int deleted) =>
        new(revision, Succeeded: true, [new StepAnswer(Deleted: deleted)]);

    public static Answer OfGet(long revision, StoredValue? stored) =>
        new(revision, Succeeded: true, [new StepAnswer(stored)]);

    /// <summary>Whether this response shows that the request changed the store.</summary>
    public bool IsWrite(Request request)
    {
        IReadOnlyList<Step> taken = Succeeded ? request.Then : request.Else;
        for (int step = 0; step < taken.Count && step < Steps.Count; step++)
        {
            bool deletes = taken[step] is Step.Delete or Step.EndLease && Steps[step].Deleted > 0;
            if (deletes || taken[step] is Step.Put)
                return true;
        }

        return false;
    }

    public bool Matches(Answer other) =>
        Revision == other.Revision && Succeeded == other.Succeeded && Steps.SequenceEqual(other.Steps);

    public override string ToString()
    {
        IEnumerable<string> steps = Steps.Select(static step =>
            step.Found is { } stored ? stored.ToString() : step.Deleted > 0 ? $"{step.Deleted} deleted" : "-");
        return $"revision {Revision}, {(Succeeded ? "then" : "else")}: {string.Join("; ", steps)}";
    }
}
