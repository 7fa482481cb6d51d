namespace Kv.Operator.Clusters.Model;

/// <summary>An action that the API server has refused, for example because of an admission policy or a quota. The
/// operator remembers the refusal, so that other work can go on until the action is tried again.</summary>
/// <param name="Problem">The problem that the status reports, which quotes the API server.</param>
/// <param name="At">When the action was last refused.</param>
public sealed record RefusedAction(ClusterAction Action, ClusterAction.Blocked Problem, DateTimeOffset At)
{
    /// <summary>The sentence for the status that says how to end a policy's refusal of a member's pod.</summary>
    public const string CureForPod =
        "Change the policy, or give the spec settings that the policy allows, such as another spec.version.";

    /// <summary>The target version of the pending upgrade, if the action needs a member's pod, and a dry run has shown
    /// that the API server would accept that pod with this version; otherwise null.</summary>
    public string? CuredByVersion { get; init; }

    /// <summary>The member whose new pod the API server has refused; null if the action needs no new pod.</summary>
    public string? MemberOfPod => Action switch
    {
        ClusterAction.CreatePod create => create.Member,
        ClusterAction.RestartPod restart => restart.Member,
        _ => null,
    };

    /// <summary>Whether a message quotes the denial of an admission policy or an admission webhook. The API server
    /// reports who has denied a request only in the text, because a policy may choose any status code.</summary>
    public static bool QuotesPolicy(string? message) =>
        message is not null &&
        (message.Contains("ValidatingAdmissionPolicy", StringComparison.Ordinal) ||
            message.Contains("admission webhook", StringComparison.Ordinal));

    /// <summary>Whether the given action would repeat the request that was refused.</summary>
    public bool IsRepeatedBy(ClusterAction action) => RequestOf(Action) == RequestOf(action);

    /// <summary>Returns an action without the parts that may change from pass to pass although the request stays the
    /// same, such as the explanation and the resource version of the object.</summary>
    private static ClusterAction RequestOf(ClusterAction action) => action switch
    {
        ClusterAction.CreatePod create => new ClusterAction.CreatePod(create.Member, create.Start, "", ""),
        ClusterAction.DeletePod delete => new ClusterAction.DeletePod(delete.Member, delete.Uid, "", ""),
        ClusterAction.RestartPod restart => restart with { Version = "", MembersNow = "", Why = "" },
        ClusterAction.DeleteVolume delete => delete with { Version = "", Why = "" },
        ClusterAction.DropSnapshot drop => drop with { Version = "", Why = "" },
        _ => action with { Why = "" },
    };
}
