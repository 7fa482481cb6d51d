using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Trends;

/// <summary>Merges the members' lists of recent clients, and finds the pods behind their addresses.</summary>
public sealed class ClientNames
{
    private const int PerKindMax = 16;

    private Dictionary<string, string> _names = [];

    /// <param name="within">Clients that have been absent for longer are left out.</param>
    public async Task<IReadOnlyList<PortUser>> ReadAsync(
        IKubernetesClient client,
        string @namespace,
        IEnumerable<ObservedMemberStatus> answers,
        TimeSpan within,
        CancellationToken cancellationToken)
    {
        PortUser[] users =
        [
            .. answers.SelectMany(answer => answer.PortUsers ?? []).Where(user => user.Absence < within)
                .DistinctBy(user => (user.Name, user.HasTls)).OrderBy(user => user.Name, StringComparer.Ordinal)
                .GroupBy(user => user.HasTls).SelectMany(kind => kind.Take(PerKindMax)),
        ];
        Dictionary<string, string> names = [];
        foreach (string address in users.Select(user => user.Name).Distinct())
        {
            names[address] = _names.GetValueOrDefault(address)
                ?? await FindAsync(client, null, address, cancellationToken)
                ?? await FindAsync(client, @namespace, address, cancellationToken)
                ?? address;
        }

        _names = names;
        return [.. users.Select(user => user with { Name = names[user.Name] })];
    }

    /// <returns>Null if the operator may not list these pods.</returns>
    private static async Task<string?> FindAsync(
        IKubernetesClient client, string? @namespace, string address, CancellationToken cancellationToken)
    {
        var options = new ListOptions { Namespace = @namespace, FieldSelector = $"status.podIP={address}" };
        try
        {
            // Pods on the host network share their address.
            return (await client.ListPageAsync<V1Pod>(options, cancellationToken)).Items
                .Where(pod => pod.Status.PodIP == address && pod.Status.Phase == "Running").ToArray() is [var only]
                ? $"{address} (pod {only.Namespace()}/{only.Name()})"
                : address;
        }
        catch (KubernetesException)
        {
            return null;
        }
    }
}
