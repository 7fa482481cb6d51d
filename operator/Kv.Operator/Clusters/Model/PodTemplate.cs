namespace Kv.Operator.Clusters.Model;

/// <summary>Settings from which a member's pod can be built, compared with the desired ones.</summary>
/// <param name="Hash">The template hash of the pods that were built from them.</param>
/// <param name="Settings">The fields of the spec, as JSON.</param>
public sealed record PodTemplate(string Hash, string Settings)
{
    /// <summary>The hash of a pod that is built from them now, with the present state of TLS.</summary>
    public string BuildsAs { get; init; } = Hash;

    /// <summary>The fields in which the desired settings differ.</summary>
    public string Changes { get; init; } = "";

    /// <summary>Whether the scheduler may treat a pod with the desired settings differently.</summary>
    public bool HasOtherPlacement { get; init; }

    /// <summary>Whether the desired settings have a lower memory limit.</summary>
    public bool HasMoreMemory { get; init; }

    public long QuotaBytes { get; init; }

    /// <summary>Whether the data has a storage version that the image cannot read.</summary>
    public bool IsTooOld { get; init; }

    /// <summary>Equal for templates that admit the same tokens and certificates.</summary>
    public string Access { get; init; } = "";
}

/// <summary>The API server would not admit the pod with which a rollout restarts a member.</summary>
/// <param name="Error">The message for users.</param>
public sealed record RefusedRollout(ClusterAction.RestartPod Restart, string Error, DateTimeOffset At);

/// <summary>The evidence that the desired template does not work.</summary>
/// <param name="Member">Empty if no member has tried it, because a check found the error.</param>
public sealed record FailedRollout(string Template, string Member, string Error)
{
    /// <summary>Null while it is tried again.</summary>
    public DateTimeOffset? At { get; init; }

    /// <summary>The number of times that a member has failed with it.</summary>
    public int Attempts { get; init; }

    /// <summary>Whether a Job can tell if the error persists, without stopping a member.</summary>
    public bool ShowsInCheck { get; init; }

    /// <summary>Whether the member has served again with its old settings, so that the fault was not its own.</summary>
    public bool IsConfirmed { get; init; }
}
