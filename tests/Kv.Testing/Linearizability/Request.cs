namespace Kv.Testing.Linearizability;

/// <summary>A client request, expressed as a transaction. If all conditions hold, <paramref name="Then"/> runs,
/// otherwise <see cref="Else"/>. A put, delete or get has one step and no conditions. All steps run atomically, in one
/// revision.</summary>
public sealed record Request(IReadOnlyList<Step> Then)
{
    public IReadOnlyList<Condition> If { get; init; } = [];

    public IReadOnlyList<Step> Else { get; init; } = [];

    /// <summary>Whether either branch can write.</summary>
    public bool MayWrite => Then.Concat(Else).Any(static step => step is not Step.Get);

    public static Request Put(string key, string value, long lease = 0) => new([new Step.Put(key, value, lease)]);

    public static Request Delete(string key) => new([new Step.Delete(key)]);

    public static Request Get(string key) => new([new Step.Get(key)]);

    /// <summary>Whether this is a range read or range delete. The steps then list every key that can exist in the
    /// range.</summary>
    public bool IsRange { get; private init; }

    public static Request GetRange(IReadOnlyList<string> keys) =>
        new([.. keys.Select(static key => new Step.Get(key))]) { IsRange = true };

    public static Request DeleteRange(IReadOnlyList<string> keys) =>
        new([.. keys.Select(static key => new Step.Delete(key))]) { IsRange = true };

    /// <summary>Reads a key as it was at an earlier revision.</summary>
    public static Request GetAt(string key, long revision) => new([new Step.Get(key, revision)]);

    /// <summary>A lease's revocation or expiry, which deletes its keys in one revision.</summary>
    public static Request EndLease(long lease) => new([new Step.EndLease(lease)]);

    public override string ToString()
    {
        string then = string.Join("; ", Then);
        if (If.Count == 0)
            return then;
        string otherwise = Else.Count > 0 ? $" else {string.Join("; ", Else)}" : "";
        return $"if {string.Join(" and ", If)} then {then}{otherwise}";
    }
}

/// <summary>One step of a request.</summary>
public abstract record Step
{
    private Step()
    {
    }

    public sealed record Put(string Key, string Value, long Lease = 0) : Step
    {
        public override string ToString() => $"put {Key}={Value}" + (Lease != 0 ? $" lease {Lease}" : "");
    }

    public sealed record Delete(string Key) : Step
    {
        public override string ToString() => $"delete {Key}";
    }

    /// <param name="At">The revision to read, or 0 for the current one. Must be 0 unless this is the request's only
    /// step.</param>
    public sealed record Get(string Key, long At = 0) : Step
    {
        public override string ToString() => $"get {Key}" + (At != 0 ? $" at {At}" : "");
    }

    public sealed record EndLease(long Lease) : Step
    {
        public override string ToString() => $"end lease {Lease}";
    }
}

/// <summary>The key property that a condition compares.</summary>
public enum ConditionTarget
{
    Version,
    Created,
    Modified,
    Value,
}

/// <summary>An equality comparison on a key. For a missing key, all numbers are zero and every value comparison fails.
/// </summary>
public sealed record Condition(string Key, ConditionTarget Target, long Number = 0, string Value = "")
{
    public static Condition Modified(string key, long revision) => new(key, ConditionTarget.Modified, revision);

    public static Condition HasValue(string key, string value) => new(key, ConditionTarget.Value, Value: value);

    public bool Holds(StoredValue? found) => Target switch
    {
        ConditionTarget.Version => (found?.Version ?? 0) == Number,
        ConditionTarget.Created => (found?.Created ?? 0) == Number,
        ConditionTarget.Modified => (found?.Modified ?? 0) == Number,
        _ => found is { } stored && stored.Value == Value,
    };

    public override string ToString() =>
        $"{Target} of {Key} is {(Target == ConditionTarget.Value ? Value : Number)}";
}
