using k8s.Models;
using Kv.Client.Tls;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Planning;
using Kv.Operator.Restores;

namespace Kv.Operator.Sites;

/// <summary>Finds out beforehand what a promotion would lack, for the condition Promotable.</summary>
internal sealed class PromotionNeeds(IKubernetesClient client, TimeProvider clock)
{
    /// <param name="standby">Null if no pod has reported.</param>
    public async Task<Verdict> CheckAsync(
        ClusterLayout layout, PlanContext view, ReportingStandby? standby, CancellationToken token)
    {
        bool hasAuth = standby?.Data.IsAuthEnabled ?? layout.Cluster.Status.Standby?.AuthEnabled == true;
        List<Problem> lacks = [];
        if (await FindLoginFaultAsync(layout, hasAuth, token) is { } fault)
            lacks.Add(new Problem(Promotions.LoginMissing, fault));
        if (standby is null)
        {
            return lacks is [var only]
                ? Verdict.False(only)
                : Verdict.Unknown("Starting", "It is not known what a promotion would lack.");
        }

        StandbyStatus data = standby.Data;
        if (data.Revision is null || data.State is StandbyState.VolumeDamaged or StandbyState.HashMismatch)
            lacks.Add(new Problem("NoData", "The standby has no sound data."));
        if (layout.Cluster.Status.Phase != nameof(ProgressReason.Standby))
            lacks.Add(new Problem("NotAllowed", layout.Cluster.Status.Message ?? ""));
        if (view.Desired.IsHibernated)
            lacks.Add(new Problem("NotAllowed", "spec.hibernated would stop the promoted cluster."));
        if (await TryMemberAsync(layout, view, standby, token) is { } ofMember)
            lacks.Add(ofMember);
        if (data.LacksRoom || data.DbSize >= layout.QuotaBytes)
            lacks.Add(new("NoSpace", "The data leaves no room. Raise spec.storage.size or spec.storage.quota."));
        if (await FindMissingUsersAsync(layout, data, token) is { } ofUsers)
            lacks.Add(ofUsers);

        string warnings = await WarningsAsync(layout, data, token);
        if (lacks is [var first, ..])
            return Verdict.False(first.Reason, string.Join(' ', lacks.Select(each => each.Message)) + warnings);
        string reason = warnings.Length > 0 ? "WithWarnings" : "Prepared";
        return Verdict.True(reason, $"The standby can be promoted.{warnings}");
    }

    private async Task<Problem?> TryMemberAsync(
        ClusterLayout layout, PlanContext view, ReportingStandby standby, CancellationToken token)
    {
        var preparation = new RestorePreparation(client, clock);
        if (await preparation.TryPodAsync(layout, view, standby.Member, token) is { } refused)
            return new Problem("NotAllowed", $"The API server would reject a member's pod: {refused.Status.Message}.");
        string? untried = await new MemberTrial(client, clock).RunAsync(layout, standby.Pod, standby.Member, token);
        return untried is null ? null : new Problem("MemberUntried", untried);
    }

    private async Task<Problem?> FindMissingUsersAsync(
        ClusterLayout layout, StandbyStatus data, CancellationToken token)
    {
        if (!(data.KvUsers > 0))
            return null;
        IList<V1KvUser> users = await client.ListAsync<V1KvUser>(layout.Namespace, cancellationToken: token);
        return data.KvUsers > users.Count(user => user.Spec.Cluster == layout.Name)
            ? new Problem("UsersMissing", $"Apply the source's KvUsers ({data.KvUsers}) here, or they lose access.")
            : null;
    }

    private async Task<string> WarningsAsync(ClusterLayout layout, StandbyStatus data, CancellationToken token)
    {
        string warnings = "";
        if (!await HasSameAuthorityAsync(layout, data, token))
            warnings += " Clients need other TLS settings here, because the two clusters share no CA.";
        if (layout.ArchiveDestination is null)
            warnings += " Without spec.archive, no standby can follow this cluster.";
        return warnings;
    }

    private async Task<string?> FindLoginFaultAsync(ClusterLayout layout, bool hasAuth, CancellationToken token)
    {
        if (hasAuth && layout.Spec.Auth?.Enabled == false)
            return "The source has authentication, which spec.auth.enabled would turn off.";
        if (LoginSecret.OfOperator(layout) is { } login)
            return login.FaultOf(await client.GetAsync<V1Secret>(login.Name, layout.Namespace, token));
        return hasAuth && layout.Spec.Tls?.Client?.OperatorUser is null && !layout.IsAuthManaged
            ? "The source has authentication, but the operator has no login here. Set spec.auth.enabled to true."
            : null;
    }

    private async Task<bool> HasSameAuthorityAsync(ClusterLayout layout, StandbyStatus data, CancellationToken token)
    {
        if (data.Authorities is null || !layout.HasClientTls)
            return data.Release is null || (data.Authorities is null && !layout.HasClientTls);
        V1Secret? own = await client.GetAsync<V1Secret>(layout.ClientTlsSecret, layout.Namespace, token);
        return Thumbprints.Of(own?.Text("ca.crt") ?? "").Intersect(data.Authorities.Split(',')).Any();
    }
}
