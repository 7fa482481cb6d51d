using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Notices when an adoption stops advancing. Only a member that has finished joining or leaving counts as
/// progress, so an action that is retried again and again is noticed too.</summary>
public sealed class AdoptionProgress
{
    private static readonly TimeSpan ReportAfter = TimeSpan.FromMinutes(1);

    private (int Ours, int Theirs) _members;
    private DateTimeOffset? _since;

    /// <summary>The error with which a member has refused the operator's last request, such as adding a learner; null
    /// if that request was not refused. The message about a delayed adoption quotes it.</summary>
    public string? Refusal { get; set; }

    /// <summary>Notes the progress of an adoption. Returns a message that explains the delay if no member has finished
    /// joining or leaving for a minute; otherwise null.</summary>
    /// <param name="step">The action that this reconcile pass has chosen. An idle or blocked pass resets the
    /// timer.</param>
    public string? Observe(PlanContext context, Step step)
    {
        if (!context.IsAdopting || step.Action is ClusterAction.Nothing or ClusterAction.Blocked)
        {
            _since = null;
            return null;
        }

        // These are the numbers of the operator's members that have joined, and of etcd's members that remain.
        (int, int) members = (context.Ready.Count(), context.Others.Count());
        if (_since is null || members != _members)
        {
            _since = context.Now;
            _members = members;
            Refusal = null;
        }
        if (context.Now - _since < ReportAfter)
            return null;
        string refusal = Refusal is null ? "" : $" The last request failed: {Refusal}";
        return $"No member has finished joining or leaving for over a minute. {step.Describe()}{refusal}";
    }
}
