using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Decides whether the second site gives up its identity, which is the CA and the passwords that its operator
/// has generated. A site that was installed again has an identity that no client knows, so it takes the source's. The
/// operator then issues all of that site's certificates again.</summary>
internal static class SiteIdentity
{
    public const string Flag = "--replace-identity";

    /// <summary>The revision of a store in which no key has ever been written.</summary>
    private const long EmptyRevision = 1;

    /// <summary>How long a cluster that has been replaced may take to stop its members.</summary>
    private static readonly TimeSpan StopMax = TimeSpan.FromMinutes(5);

    /// <summary>Whether the status shows that the cluster has never had data. An empty status does not show that.
    /// </summary>
    public static bool HasNeverHadData(ClusterView cluster)
    {
        if (cluster.Id != "")
            return cluster.Status.Number(StatusField.ArchiveUntilRevision) == EmptyRevision;
        bool hasPast = cluster.Members.Length > 0 || cluster.SourceId != "" ||
            cluster.Status.At(StatusField.SetAside) is not null ||
            cluster.Status.Items(StatusField.OldVolumes).Length > 0;
        bool adopts = cluster.Spec.At(SpecField.BootstrapFromEtcd) is not null;
        return cluster.Status.Text(StatusField.Phase) != "" && !hasPast && !adopts;
    }

    /// <summary>Throws if a cluster that has not formed has volumes. It may have lost its status, or be about to resume
    /// the data of a deleted cluster.</summary>
    public static async Task RequireNoVolumesAsync(Kubectl site, ClusterView cluster)
    {
        JsonNode claims = await site.GetAsync("pvc", $"--selector={Names.Cluster}={cluster.Name}");
        if (claims.Items("items") is [var claim, ..])
        {
            throw new PluginException(
                $"{cluster.Arguments} has not formed, but its volume {claim.Name()} may hold data. Run kubectl kv " +
                $"status {cluster.Arguments}, or use another --to-cluster");
        }
    }

    /// <summary>Waits until no member runs, because members would lose each other and their clients with the CA.
    /// </summary>
    /// <param name="isAsked">Whether the user has asked to replace the identity of a cluster with data.</param>
    public static async Task RequireReplaceableAsync(ClusterChange standby, bool isAsked)
    {
        static bool IsAtRest(ClusterView each) => each.IsAsleep || (each.Id == "" && each.Members.Length == 0);
        static bool IsStopping(ClusterView each) => each.IsReplaced || each.Spec.IsTrue(SpecField.Hibernated);
        await standby.HappensWithinAsync(
            StopMax, each => IsAtRest(each) || !IsStopping(each), _ => "Waiting for the members to stop.");
        ClusterView present = await standby.ReadAsync();
        if (!IsAtRest(present))
        {
            throw new PluginException(
                $"{present.Arguments} has running members, so nothing was changed. Stop them with kubectl kv " +
                $"hibernate {present.Arguments}, and run this command again");
        }

        if (!isAsked && !HasNeverHadData(present))
        {
            throw new PluginException(
                $"{present.Arguments} has got data since the plan was made, so nothing was changed. Run this " +
                "command again");
        }
    }

    /// <summary>Returns the warning for a site that keeps an identity of its own; null if it has the source's.
    /// </summary>
    public static string? FindWarning(StandbyPlan plan)
    {
        string[] kept =
        [
            .. plan.Copies.Where(each => each.IsIdentity && each.State == CopyState.Differs).Select(each => each.Name),
        ];
        return kept.Length == 0
            ? null
            : $"{plan.Target.Arguments} may have had clients of its own, so it keeps these Secrets: " +
                $"{string.Join(", ", kept)}. The source's clients may be unable to connect after a switchover. " +
                $"Either give them this site's Secrets, or take over the source's by running this command with {Flag}.";
    }
}
