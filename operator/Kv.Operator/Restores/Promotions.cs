using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Planning.Rules;

namespace Kv.Operator.Restores;

/// <summary>The steps of a KvRestore that promotes a standby. Its data is prepared already, so it gets its plan at
/// once. It leaves AwaitingConfirmation in one write of its status, which either commits it (Switching) or shows the
/// key of its seal. The planner begins only a committed promotion.</summary>
internal static class Promotions
{
    public const string Following = nameof(Following);
    public const string Promotable = nameof(Promotable);
    public const string LoginMissing = nameof(LoginMissing);

    public static string? WhyRefused(RestoreContext context)
    {
        V1KvCluster cluster = context.Layout.Cluster;
        if (context.View is not { HasFormed: false, Observed.Record.Recovery: null } || !context.Layout.IsStandby)
            return "The cluster is not a standby, or its promotion has begun already.";
        if (cluster.Status.Standby is not { Revision: not null } standby || SiteRules.VolumeOf(context.View) is null)
            return $"The standby has no data yet. {MessageOf(context, Following)}";

        // Only the promotion itself can add the operator's login to the data. All else can be corrected afterwards.
        if (StatusWriter.ConditionOf(cluster, Promotable) is { Reason: LoginMissing } lack)
            return $"The operator could not manage the promoted cluster. {lack.Message}";
        if (context.From.Standby!.Mode != PromotionMode.Switchover)
            return context.From.Standby.Mode is null ? "spec.from.standby.mode is not set." : null;
        if (Array.Find([Following, Promotable], type => !Holds(context, type)) is { } unmet)
            return $"The standby is not ready for a switchover. {MessageOf(context, unmet)}";
        return standby.SourceRelease is null ? "A source before release 10.4.0 cannot be sealed. Upgrade it first."
            : context.Restore.Spec.NewRevision is not null ? "A switchover keeps the revision. Remove spec.newRevision."
            : null;
    }

    public static RestoreStep Plan(RestoreContext context, string member)
    {
        KvStandbyStatus standby = context.Layout.Cluster.Status.Standby!;
        KvRestoreBasis basis = RestoreAdmission.BasisOf(context, member, standby.Revision, standby.AsOf);
        string needs = MessageOf(context, Promotable);
        if (SealRequest.IdOf(context.Restore) is { } seal)
        {
            basis.NewRevision = null;
            RestoreStep step = RestorePlans.Offer(
                context,
                $"The cluster {standby.SourceId} will stop all changes. The standby takes over once it matches that " +
                $"seal, with all revisions, leases and users. Clients must then move to it. {needs}",
                revision: null,
                basis);
            long expiry = (context.View.Now + RestoreChecks.PlanLife).ToUnixTimeSeconds();
            step.Plan!.SealRequest = new SealRequest(standby.SourceId!, seal, expiry).ToString();
            return step;
        }

        string risk = context.From.Standby!.Mode == PromotionMode.Drill
            ? "This is a drill, which leaves the source alone. This cluster stops following it for good, so use a " +
                "second standby. Keep the source's clients away from it."
            : "Later writes that it has not replayed will be lost, even acknowledged ones, and their locks can be " +
                "granted again. Nothing stops the source, so keep clients away from it. " +
                (Holds(context, Following) ? "It may still be running: prefer a switchover." : "");
        return RestorePlans.Offer(
            context,
            $"The standby has the cluster {standby.SourceId} at least up to revision {standby.Revision}" +
            $"{(standby.AsOf is { } time ? $", as of {time:u}" : "")}. {risk.TrimEnd()} " +
            $"{MessageOf(context, Following)} {needs}",
            standby.Revision,
            basis);
    }

    /// <summary>The next step of a promotion whose plan is confirmed and still valid.</summary>
    public static RestoreStep Commit(RestoreContext context) =>
        SealRequest.IdOf(context.Restore) is { } seal && context.Layout.Cluster.Status.Standby?.Seal != seal
            ? new RestoreStep(
                RestorePhase.AwaitingConfirmation,
                $"The plan is confirmed. Waiting for the source's seal, which it sets for the annotation {Names.Seal}" +
                $"={context.Restore.Status.Plan!.SealRequest}. {MessageOf(context, Following)}")
            : new RestoreStep(RestorePhase.Switching, "The standby is being promoted. That cannot be called off.");

    private static bool Holds(RestoreContext context, string type) =>
        StatusWriter.ConditionOf(context.Layout.Cluster, type)?.Status == "True";

    private static string MessageOf(RestoreContext context, string type) =>
        StatusWriter.ConditionOf(context.Layout.Cluster, type)?.Message ?? "";
}
