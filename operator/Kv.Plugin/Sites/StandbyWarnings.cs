using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Finds the warnings that the user should read before confirming the plan for a standby.</summary>
internal static class StandbyWarnings
{
    /// <summary>Returns the text of each warning.</summary>
    /// <param name="surplusUsers">The KvUsers that only the standby's site has.</param>
    public static IEnumerable<string> Of(StandbyPlan plan, StandbyChoices choices, IReadOnlyList<string> surplusUsers)
    {
        JsonNode? own = ClusterView.ArchiveDestinationIn(plan.Spec);
        if (Destinations.IsSame(own, plan.Source.ArchiveDestination))
        {
            yield return $"Both sites keep their backups in {Destinations.Describe(own)}. If that store is lost " +
                "with one site, the other site has no archive either. " +
                (plan.Kind == TargetKind.NewSite
                    ? "Give the new site its own bucket with --bucket."
                    : "Give the standby's site its own destinations in its spec.");
        }

        if (surplusUsers.Count > 0)
        {
            yield return "The source does not have these users, and a promotion would give them access again. " +
                $"Delete them with kubectl delete kvuser {string.Join(' ', surplusUsers)} {plan.Target.Scope}";
        }

        foreach (string warning in plan.Kind == TargetKind.NewSite ? OfNewSite(plan) : OfExisting(plan, choices))
            yield return warning;
    }

    private static IEnumerable<string> OfNewSite(StandbyPlan plan)
    {
        string[] needed =
        [
            .. SpecReferences.Of(plan.Spec)
                .Where(each => each.Kind is not (SpecReferences.Secret or SpecReferences.ConfigMap))
                .Select(each => $"{each.Kind} {each.Name}"),
        ];
        if (needed.Length > 0)
            yield return $"These objects are not copied, so create them at the new site: {string.Join(", ", needed)}.";

        string[] local =
            [SpecField.ClientServiceAnnotations, SpecField.SchedulingNodeSelector, SpecField.SchedulingAffinity];
        if (local.Where(path => plan.Spec.At(path) is not null).Select(path => $"spec.{path}").ToArray() is [_, ..] set)
            yield return $"Check that these settings fit the new site: {string.Join(", ", set)}.";
        if (plan.Source.Spec.At(SpecField.PreferredLeaderZones) is not null)
            yield return "spec.preferredLeaderZones is left out, because it names zones of the source's site.";

        bool hasOwnCertificates = SecuritySections.UsesIssuer(plan.Spec, nameof(CertificateIssuer.Secret));
        bool hasOtherHosts = plan.Target.Name != plan.Source.Name || plan.Target.Namespace != plan.Source.Namespace;
        if (hasOwnCertificates && hasOtherHosts)
            yield return "The members get other host names here. The certificates in your Secrets must list them.";
    }

    private static IEnumerable<string> OfExisting(StandbyPlan plan, StandbyChoices choices)
    {
        if (SiteIdentity.FindWarning(plan) is { } identity)
            yield return identity;
        bool wasNoStandby = plan.Kind is TargetKind.OldSource or TargetKind.Unformed;
        if (wasNoStandby && (choices.Bucket.IsGiven || choices.StorageClass is not null))
            yield return "The flags for the bucket and the storage class apply only to a new site, and are ignored.";
        if (plan.Kind == TargetKind.Standby && choices.Bucket.IsGiven && !HasBucketOf(plan, choices.Bucket))
            yield return "The standby has other settings for its bucket than the flags. To use those, edit its spec.";
        bool hasHelm = plan.Target.Json.At("metadata.annotations")?["meta.helm.sh/release-name"] is not null;
        if (plan.Kind == TargetKind.OldSource && hasHelm)
        {
            yield return $"Helm manages this cluster. Put spec.standby with setAside \"{plan.Target.Id}\" into its " +
                $"values. If they have the annotation {Names.Seal}, remove it.";
        }

        if ((plan.Redirection is not null || plan.Kind == TargetKind.Unformed) && hasHelm)
            yield return "Helm manages this standby. Afterwards, copy its new spec.standby into its values.";
        if (plan.Redirection is { KeepsFolder: false } && !ContinuesDataOfStandby(plan))
        {
            yield return $"Nothing shows that {plan.Source.Arguments} has taken over from the standby's present " +
                $"source, the cluster {plan.Target.SourceId}. If that cluster still serves, it loses its standby.";
        }

        if (plan.Kind == TargetKind.OldSource && !WasReplacedBySource(plan))
        {
            yield return $"Nothing shows that {plan.Source.Arguments} has replaced this cluster. Make sure that it " +
                "is the old source, because clients will no longer get its data.";
        }
    }

    private static bool HasBucketOf(StandbyPlan plan, SiteBucket bucket)
    {
        if (ClusterView.ArchiveDestinationIn(plan.Spec) is not JsonObject present)
            return false;
        JsonObject wanted = present.DeepClone().AsObject();
        bucket.ApplyTo(wanted);
        return JsonNode.DeepEquals(present, wanted);
    }

    private static bool ContinuesDataOfStandby(StandbyPlan plan)
    {
        string held = plan.Target.SourceId;
        return held == "" || held == plan.Source.Id || held == plan.Source.SourceId;
    }

    private static bool WasReplacedBySource(StandbyPlan plan) =>
        plan.Target.IsReplaced || plan.Target.IsSealed ||
        plan.Source.SourceId == plan.Target.Id;
}
