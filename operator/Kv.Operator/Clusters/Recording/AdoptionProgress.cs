using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Notices when the adoption of an etcd cluster stops advancing. Progress is counted in members that have
/// joined or left, so a step that is retried again and again counts as a wait too.</summary>
public sealed class AdoptionProgress
{
    private static readonly TimeSpan ReportAfter = TimeSpan.FromMinutes(1);

    private (int Ours, int Theirs) _members;
    private DateTimeOffset? _since;

    /// <summary>The error of the last action, if a member refused it.</summary>
    public string? Refusal { get; set; }

    /// <summary>Returns the reason for the delay if the adoption has not advanced for a minute; otherwise null.
    /// </summary>
    public string? Observe(PlanContext context, Step step)
    {
        if (!context.IsAdopting || step.Action is ClusterAction.Nothing or ClusterAction.Blocked)
        {
            _since = null;
            return null;
        }

        (int, int) members = (context.Ready.Count(), context.Others.Count());
        if (_since is null || members != _members)
            (_since, _members, Refusal) = (context.Now, members, null);
        if (context.Now - _since < ReportAfter)
            return null;
        string refusal = Refusal is null ? "" : $" The last request failed: {Refusal}";
        return $"No member has finished joining or leaving for over a minute. {step.Message}{refusal}";
    }
}
