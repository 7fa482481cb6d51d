namespace Kv.Operator.Problems;

/// <summary>The parts of a KvCluster from which its list of problems is derived.</summary>
/// <remarks>The plugin compiles this folder too, to judge the status of an operator that lists only the members'
/// problems. The folder may therefore use only constants of Kv.Operator.Api, and no type of Kubernetes.</remarks>
internal sealed record HealthFacts(string Name, string Namespace)
{
    /// <summary>The time by which ages are judged. It is status.observedAt and not a clock, so that every reader gets
    /// the same list, and so that the passing of time causes no write of its own.</summary>
    public DateTimeOffset? ObservedAt { get; init; }

    /// <summary>The present entries of status.problems. Only their reasons and messages count.</summary>
    public IReadOnlyList<ListedProblem> Listed { get; init; } = [];

    public IReadOnlyList<ConditionFact> Conditions { get; init; } = [];

    public IReadOnlyList<MemberFact> Members { get; init; } = [];

    /// <summary>The public keys of older backups whose private keys the identity Secret lacks.</summary>
    public IReadOnlyList<string> MissingKeys { get; init; } = [];

    public DateTimeOffset? CertificatesExpireAt { get; init; }

    /// <summary>The value of status.auth.message; empty if nothing keeps the operator from managing users.</summary>
    public string AuthObstacle { get; init; } = "";

    /// <summary>Whether the spec asks for authentication that is not on yet.</summary>
    public bool AwaitsAuthentication { get; init; }

    public long WantedReplicas { get; init; }

    public long ReadyReplicas { get; init; }

    public bool SpreadsOverNodes { get; init; }

    public bool SpreadsOverZones { get; init; }

    public bool IsAsleep { get; init; }

    public bool IsStandby { get; init; }

    /// <summary>Whether the cluster refuses writes so that its standby can take over.</summary>
    public bool IsSealed { get; init; }

    /// <summary>Whether a standby has taken over from this cluster.</summary>
    public bool IsReplaced { get; init; }

    public bool IsRecovering { get; init; }

    public ConditionFact? Condition(string type) => Conditions.FirstOrDefault(each => each.Type == type);

    public bool Says(string type, string status = "True") => Condition(type)?.Status == status;

    public bool Lists(params string[] reasons) => Listed.Any(each => reasons.Contains(each.Reason)) ||
        reasons.Contains(Condition(Api.ConditionTypes.Degraded)?.Reason);
}

/// <param name="Since">The condition's lastTransitionTime.</param>
internal sealed record ConditionFact(string Type, string Status, string Reason, string Message, DateTimeOffset? Since);

/// <param name="DamagedFile">Empty if no file is damaged.</param>
internal sealed record MemberFact(string Name, string DamagedFile, DateTimeOffset? RepairedAt);
