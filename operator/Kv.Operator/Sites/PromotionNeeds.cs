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
    public async Task<(string, string, string)> CheckAsync(
        ClusterLayout layout, PlanContext view, string? member, StandbyStatus? data, CancellationToken token)
    {
        List<(string Reason, string Text)> lacks = [];
        bool hasAuth = data?.IsAuthEnabled ?? layout.Cluster.Status.Standby?.AuthEnabled == true;
        if (await FindLoginFaultAsync(layout, hasAuth, token) is { } fault)
            lacks.Add((Promotions.LoginMissing, fault));
        if (data is null || member is null)
        {
            return lacks is [var (reason, text)]
                ? ("False", reason, text)
                : ("Unknown", "Starting", "It is not known what a promotion would lack.");
        }

        if (data.Revision is null || data.State is StandbyState.VolumeDamaged or StandbyState.HashMismatch)
            lacks.Add(("NoData", "The standby has no sound data."));
        if (layout.Cluster.Status.Phase != nameof(ProgressReason.Standby))
            lacks.Add(("NotAllowed", layout.Cluster.Status.Message ?? ""));
        if (view.Desired.IsHibernated)
            lacks.Add(("NotAllowed", "spec.hibernated would stop the promoted cluster."));
        if (await new RestorePreparation(client, clock).TryPodAsync(layout, view, member, token) is { } refused)
            lacks.Add(("NotAllowed", $"The API server would reject a member's pod: {refused.Status.Message}."));
        else if (await new MemberTrial(client, clock).RunAsync(layout, member, token) is { } untried)
            lacks.Add(("MemberUntried", untried));
        if (data.LacksRoom || data.DbSize >= layout.QuotaBytes)
            lacks.Add(("NoSpace", "The data leaves no room. Raise spec.storage.size or spec.storage.quota."));
        if (data.KvUsers > 0 && data.KvUsers > (await client.ListAsync<V1KvUser>(
            layout.Namespace, cancellationToken: token)).Count(user => user.Spec.Cluster == layout.Name))
        {
            lacks.Add(("UsersMissing", $"Apply the source's KvUsers ({data.KvUsers}) here, or they lose access."));
        }

        string notes = (await HasSameAuthorityAsync(layout, data, token) ? "" : " Clients need other TLS settings " +
                "here, because the two clusters share no CA.") +
            (layout.ArchiveDestination is null ? " Without spec.archive, no standby can follow this cluster." : "");
        return lacks.Count > 0
            ? ("False", lacks[0].Reason, string.Join(' ', lacks.Select(each => each.Text)) + notes)
            : ("True", notes.Length > 0 ? "WithWarnings" : "Prepared", $"The standby can be promoted.{notes}");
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
