using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Resources.Networking;

namespace Kv.Operator.Clusters.Adoption;

/// <summary>Reconciles the Services in <c>spec.clientService.aliases</c>, which let clients reach the members under
/// further names, such as the name of an adopted etcd cluster's Service. A missing Service is created. An existing
/// Service only gets a new selector, so that it keeps its IP address. Such a Service is never deleted: when the spec
/// stops listing it, its original selector is restored.</summary>
internal sealed class ServiceAliases(IKubernetesClient client)
{
    private const string FormerSelector = "kvoperator.io/former-selector";
    private const string MemoryKey = "aliases";

    public static IList<string> Of(ClusterLayout layout) => layout.Spec.ClientService?.Aliases ?? [];

    /// <summary>Returns the reason why the operator cannot take over an existing Service as an alias for the cluster's
    /// clients; null if it can.</summary>
    public static string? ProblemOf(V1Service service, ClusterLayout layout)
    {
        string name = service.Name();
        if (name == layout.ClientService || name == layout.PeerService)
            return $"Remove {name} from spec.clientService.aliases: it is the cluster's own Service.";
        if (service.GetAnnotation(Names.HandOverTo) != layout.Name)
        {
            return $"The Service {name} in spec.clientService.aliases already exists. To hand it over, run: " +
                $"kubectl annotate service {name} {Names.HandOverTo}={layout.Name} --field-manager=kv-admin " +
                $"-n {layout.Namespace}";
        }

        if (service.Spec.ClusterIP == "None" && layout.IsAdopting)
        {
            return $"The Service {name} is headless, so the etcd members may need it to find each other. " +
                "Add it to spec.clientService.aliases after the adoption.";
        }

        bool reachesClientPort =
            service.Spec.Type != "ExternalName" && service.Spec.Ports?.Any(LeadsToClientPort) == true;
        return reachesClientPort
            ? null
            : $"No port of the Service {name} has the targetPort {ClusterLayout.ClientPort} or client.";
    }

    /// <summary>Makes the alias Services in the spec select the cluster's members, and releases the Services that the
    /// spec no longer lists.</summary>
    /// <param name="applied">The operator's memory between passes, in which this method notes the list of aliases that
    /// it has last applied.</param>
    /// <returns>Whether all aliases lead to the cluster's members.</returns>
    /// <exception cref="BlockedException">A Service cannot be taken over.</exception>
    public async Task<bool> KeepAsync(
        ClusterLayout layout, ConcurrentDictionary<string, string> applied, CancellationToken cancellationToken)
    {
        IList<string> names = Of(layout);
        string listed = string.Join(',', names);

        // Former aliases are released only if the list differs from the one that was last applied. After a restart of
        // the operator no list is cached, so changes that were made while it was down are caught too.
        if (applied.GetValueOrDefault(MemoryKey) != listed)
        {
            await ReleaseOthersAsync(layout, cancellationToken);
            applied[MemoryKey] = listed;
        }

        // During an adoption, the aliases keep leading to etcd until all new members have joined and can serve clients.
        bool areMembersJoining =
            layout.IsAdopting && layout.Cluster.Status.Adoption?.Phase is null or AdoptionReport.Joining;
        if (areMembersJoining)
            return names.Count == 0;
        foreach (string name in names)
            await TakeAsync(layout, name, cancellationToken);
        return true;
    }

    private static bool LeadsToClientPort(V1ServicePort port) =>
        KubernetesJson.SerializeToNode(port)["targetPort"]?.ToString() is "client" or "2379";

    /// <summary>Makes a Service from spec.clientService.aliases lead to the cluster's members. A missing Service is
    /// created. An existing Service gets the members' selector, and its original selector is saved in an annotation so
    /// that it can be put back. Throws if the Service cannot be taken over, for example because the user has not handed
    /// it over.</summary>
    private async Task TakeAsync(ClusterLayout layout, string name, CancellationToken cancellationToken)
    {
        V1Service wanted = SharedObjects.ClientService(layout);
        V1Service? found = await client.GetAsync<V1Service>(name, layout.Namespace, cancellationToken);
        if (found is null)
        {
            wanted.Metadata = layout.OwnedMetadata(name);
            wanted.Spec.Type = nameof(ServiceKind.ClusterIP);
            wanted.SetAnnotation(Names.HandOverTo, layout.Name);
            await client.CreateAsync(wanted, cancellationToken);
            return;
        }

        if (ProblemOf(found, layout) is { } problem)
            throw new BlockedException(BlockReason.ForeignObject, problem);
        IDictionary<string, string> selector = found.Spec.Selector ?? new Dictionary<string, string>();
        bool selectsMembers = selector.ToHashSet().SetEquals(wanted.Spec.Selector!);
        if (selectsMembers && found.GetLabel(Names.Cluster) == layout.Name)
            return;
        V1Service changed = KubernetesJson.Clone(found);
        if (found.GetAnnotation(FormerSelector) is null && !found.IsOwnedBy(layout.Cluster))
            changed.SetAnnotation(FormerSelector, KubernetesJson.SerializeToNode(selector).ToJsonString());

        // The cluster's label makes the operator watch this Service, so that it notices at once if another tool, such
        // as Helm, puts the original selector back.
        (changed.Metadata.Labels ??= new Dictionary<string, string>())[Names.Cluster] = layout.Name;
        changed.Spec.Selector = wanted.Spec.Selector;
        await client.PatchAsync(found, changed, cancellationToken);
    }

    /// <summary>Releases the Services that were aliases of this cluster, but that the spec no longer lists. A Service
    /// that was taken over gets its original selector back, and a Service that the operator created is
    /// deleted.</summary>
    private async Task ReleaseOthersAsync(ClusterLayout layout, CancellationToken cancellationToken)
    {
        IList<V1Service> all =
            await client.ListAsync<V1Service>(layout.Namespace, $"{Names.Cluster}={layout.Name}", cancellationToken);
        IEnumerable<V1Service> formerAliases = all
            .Where(each => each.GetAnnotation(Names.HandOverTo) == layout.Name)
            .ExceptBy([layout.ClientService, layout.PeerService, .. Of(layout)], each => each.Name());
        foreach (V1Service service in formerAliases)
        {
            if (service.GetAnnotation(FormerSelector) is { } former)
            {
                V1Service changed = KubernetesJson.Clone(service);
                changed.Spec.Selector =
                    JsonNode.Parse(former)!.AsObject().ToDictionary(each => each.Key, each => (string)each.Value!);
                changed.Metadata.Annotations!.Remove(FormerSelector);
                changed.Metadata.Labels!.Remove(Names.Cluster);
                await client.PatchAsync(service, changed, cancellationToken);
            }
            else if (service.IsOwnedBy(layout.Cluster))
            {
                await client.DeleteAsync(service, cancellationToken);
            }
        }
    }
}
