using Kv.Operator.Objects;
using Kv.Operator.Planning;

namespace Kv.Operator.Reconciling;

/// <summary>Work that the planner does not know of, but that must be done before the cluster is reported as ready.
/// </summary>
internal static class OutsideThePlan
{
    public static Step Await(
        Step idle, ClusterLayout layout, Observation observation, ReconcileState state, TimeSpan recheck)
    {
        // The members are outdated as soon as this status is saved.
        if (StatusReport.RaisesQuota(layout, observation))
            return For(ProgressReason.GrowingVolumes, "the members to get the larger quota");
        if (!state.AreAliasesKept && ServiceAliases.Of(layout).Count > 0)
            return For(ProgressReason.Finalizing, "the aliases to lead to the new members");
        if (layout.Spec.Auth?.Enabled is not { } isOn || layout.Cluster.Status.Auth?.Enabled == isOn)
            return idle;
        string cause = layout.Cluster.Status.Auth?.Message is { } message ? $" ({message.TrimEnd('.')})" : "";
        return For(ProgressReason.SwitchingAuthentication, $"authentication to be {(isOn ? "on" : "off")}{cause}");

        Step For(ProgressReason reason, string what) =>
            idle with { Reason = reason, Action = new ClusterAction.Wait(what, recheck) };
    }
}
