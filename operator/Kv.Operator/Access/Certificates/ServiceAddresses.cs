using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Certificates;

/// <summary>The addresses at which clients reach a cluster: the loopback addresses, for a forwarded port, and the
/// addresses of the cluster's Service. They are added to the server certificate only if the operator's own CA issues
/// it, because another issuer's policy may forbid them.</summary>
/// <param name="AreFinal">False while the Service or its load balancer has yet to get an address.</param>
internal sealed record ServiceAddresses(IReadOnlyList<string> All, bool AreFinal)
{
    private static readonly string[] Loopback = ["127.0.0.1", "::1"];

    /// <summary>Reads the addresses that the members' server certificate must cover besides their DNS names: loopback,
    /// and the cluster IPs and load balancer addresses of the client Service. The list is empty unless the operator's
    /// own CA issues that certificate.</summary>
    public static async Task<ServiceAddresses> ReadAsync(
        IKubernetesClient client, ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (layout.Tls?.Client is not { Issuer: CertificateIssuer.Operator })
            return new ServiceAddresses([], AreFinal: true);
        V1Service? service =
            await client.GetAsync<V1Service>(layout.ClientService, layout.Namespace, cancellationToken);
        if (service is null || service.GetAnnotation(Names.ClusterUid) != layout.Uid)
            return new ServiceAddresses(Loopback, AreFinal: false);

        IList<V1LoadBalancerIngress> ingress = service.Status?.LoadBalancer?.Ingress ?? [];
        string?[] all =
        [
            .. Loopback,
            service.Spec.ClusterIP,
            .. service.Spec.ClusterIPs ?? [],
            .. ingress.SelectMany(each => new[] { each.Ip, each.Hostname }),
        ];
        return new ServiceAddresses(
            [.. all.OfType<string>().Where(each => each is not ("" or "None")).Distinct()],
            AreFinal: service.Spec.Type != "LoadBalancer" || ingress.Count > 0);
    }
}
