using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Operator.Problems;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Reads the facts from which the operator's own code derives a cluster's problems and notes.</summary>
internal static class ClusterFacts
{
    private static readonly string ZoneSpread = FieldPaths.PathOf(nameof(KvClusterSpec.Scheduling.ZoneSpread));

    public static HealthFacts Of(ClusterView cluster)
    {
        JsonNode? status = cluster.Status;
        string Spread(string rule) => cluster.Spec.Text(rule);
        return new HealthFacts(cluster.Name, cluster.Namespace)
        {
            ObservedAt = status.Time(StatusField.ObservedAt),
            Listed = ListedIn(cluster),
            Conditions = [.. status.Items(StatusField.Conditions).Select(ConditionOf)],
            Members = [.. cluster.Members.Select(MemberOf)],
            MissingKeys = [.. OldKeys.MissingIn(cluster)],

            // An operator without status.attention keeps this time after TLS has been turned off.
            CertificatesExpireAt = HasCertificates(status) ? status.Time(StatusField.CertificatesExpireAt) : null,
            AuthObstacle = status.Text(StatusField.AuthMessage),
            AwaitsAuthentication =
                cluster.Spec.IsTrue(SpecField.AuthEnabled) && !status.IsTrue(StatusField.AuthEnabled),
            WantedReplicas = cluster.Spec.Number(SpecField.Replicas) ?? 0,
            ReadyReplicas = status.Number(StatusField.ReadyReplicas) ?? 0,
            SpreadsOverNodes = Spread(SpecField.SchedulingNodeSpread) != nameof(SpreadRule.Off),
            SpreadsOverZones = Spread(ZoneSpread) != nameof(SpreadRule.Off),
            IsAsleep = cluster.IsAsleep,
            IsStandby = cluster.IsStandby,
            IsSealed = cluster.IsSealed,
            IsReplaced = cluster.IsReplaced,
            IsRecovering = status.At(StatusField.Recovery) is not null,
        };
    }

    /// <summary>Returns the entries of status.problems as the operator has written them.</summary>
    public static ListedProblem[] ListedIn(ClusterView cluster) =>
    [
        .. cluster.Status.Items(StatusField.Problems).Select(each => new ListedProblem(
            each.Text(ProblemField.Reason),
            each.Text(ProblemField.Message),
            each.Text(ProblemField.Urgency),
            each.Text(ProblemField.Advice))),
    ];

    private static bool HasCertificates(JsonNode? status) =>
        (status.Text(StatusField.TlsClientMode), status.Text(StatusField.TlsPeerMode)) !=
        (TlsModes.Plain, TlsModes.Plain);

    private static ConditionFact ConditionOf(JsonNode json) => new(
        json.Text("type"), json.Text("status"), json.Text("reason"), json.Text("message"),
        json.Time("lastTransitionTime"));

    private static MemberFact MemberOf(JsonNode json) =>
        new(json.Text(MemberField.Name), json.Text(MemberField.DamagedFile), json.Time(MemberField.RepairedAt));
}
