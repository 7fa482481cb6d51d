namespace Kv.Operator.Clusters.Model;

/// <summary>One set of settings from which a member's pod can be built, and how that set differs from the desired
/// settings.</summary>
/// <param name="Hash">The template hash of the pods that were built from these settings.</param>
/// <param name="Settings">The fields of the spec, as JSON.</param>
public sealed record PodTemplate(string Hash, string Settings)
{
    /// <summary>The template hash that a pod would get if it were built from these settings now. It can differ from
    /// <see cref="Hash"/>, because every new pod gets the cluster's present TLS configuration, even with old
    /// settings.</summary>
    public string BuildsAs { get; init; } = Hash;

    /// <summary>The comma-separated fields of the spec in which the desired settings differ from this template; empty
    /// if no difference is known.</summary>
    public string Changes { get; init; } = "";

    /// <summary>Whether the scheduler may place a pod with the desired settings differently from a pod with this
    /// template.</summary>
    public bool HasOtherPlacement { get; init; }

    /// <summary>Whether this template has a higher memory limit than the desired settings.</summary>
    public bool HasMoreMemory { get; init; }

    /// <summary>The image of kv-node in a pod with this template; null if it is not known.</summary>
    public string? Image { get; init; }

    public long QuotaBytes { get; init; }

    /// <summary>Whether this template's image is too old to read the members' databases, because a newer version has
    /// raised their storage version since.</summary>
    public bool IsTooOld { get; init; }

    /// <summary>A key for comparing the authentication settings of templates. Two templates have the same key if their
    /// members accept the same tokens and certificates.</summary>
    public string Access { get; init; } = "";
}

/// <summary>Records that the API server refused the new pod with which a rollout was going to restart a
/// member.</summary>
/// <param name="Error">The message for users.</param>
public sealed record RefusedRollout(ClusterAction.RestartPod Restart, string Error, DateTimeOffset At);

/// <summary>Records that a member, or a Job that tried the image and flags, has failed with the desired pod
/// template.</summary>
/// <param name="Template">The hash of the pod template that failed.</param>
/// <param name="Member">The member on which the template failed. It is empty if a Job found the error before any member
/// tried the template.</param>
public sealed record FailedRollout(string Template, string Member, string Error)
{
    /// <summary>When the template last failed; null while the operator is trying the template again.</summary>
    public DateTimeOffset? At { get; init; }

    /// <summary>The number of times that a member has failed with this template.</summary>
    public int Attempts { get; init; }

    /// <summary>Whether a Job that tries the image and flags can show if the error persists, so that no member has to
    /// be stopped to find out.</summary>
    public bool ShowsInCheck { get; init; }

    /// <summary>Whether the member has worked again with its old settings, which confirms that the new pod template
    /// caused the failure, and not the member itself.</summary>
    public bool IsConfirmed { get; init; }
}
