using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Trends;

/// <summary>Merges the members' lists of recent clients, and finds the pods behind their addresses, so that the status
/// can name the clients that a change of TLS or a CA rotation waits for.</summary>
public sealed class ClientNames
{
    public const int PerKindMax = 16;

    private Dictionary<string, string> _names = [];

    /// <summary>Returns the clients that the members have recently seen, so that the status can name those that a
    /// change of TLS waits for. Each client is named by its address and, if known, its pod. Only a limited number of
    /// clients with TLS, and of clients without TLS, is returned.</summary>
    /// <param name="within">Clients that no member has seen within this time are left out.</param>
    public async Task<IReadOnlyList<PortUser>> ReadAsync(
        IKubernetesClient client,
        string @namespace,
        IEnumerable<PortUser> reported,
        TimeSpan within,
        CancellationToken cancellationToken)
    {
        PortUser[] users =
        [
            .. reported.Where(user => user.Absence < within)
                .DistinctBy(user => (user.Name, user.HasTls)).OrderBy(user => user.Name, StringComparer.Ordinal)
                .GroupBy(user => user.HasTls).SelectMany(kind => kind.Take(PerKindMax)),
        ];
        Dictionary<string, string> names = [];
        foreach (string address in users.Select(user => user.Name).Distinct())
        {
            // A name from the last call is reused. Otherwise the pod is looked up in all namespaces, or in the
            // cluster's own namespace if the operator may not do that.
            names[address] = _names.GetValueOrDefault(address)
                ?? await FindAsync(client, null, address, cancellationToken)
                ?? await FindAsync(client, @namespace, address, cancellationToken)
                ?? address;
        }

        _names = names;
        return [.. users.Select(user => user with { Name = names[user.Name] })];
    }

    /// <summary>Describes an IP address together with the running pod that has it. If there is no single such pod, the
    /// result is the address alone.</summary>
    /// <returns>Null if the pods cannot be listed, for example because the operator lacks the permission.</returns>
    private static async Task<string?> FindAsync(
        IKubernetesClient client, string? @namespace, string address, CancellationToken cancellationToken)
    {
        var options = new ListOptions { Namespace = @namespace, FieldSelector = $"status.podIP={address}" };
        try
        {
            KubernetesList<V1Pod> page = await client.ListPageAsync<V1Pod>(options, cancellationToken);
            V1Pod[] pods = [.. page.Items.Where(pod => pod.Status.PodIP == address && pod.Status.Phase == "Running")];

            // Several pods on the host network can share one address, and then none of them is named.
            return pods is [var only] ? $"{address} (pod {only.Namespace()}/{only.Name()})" : address;
        }
        catch (KubernetesException)
        {
            return null;
        }
    }
}
