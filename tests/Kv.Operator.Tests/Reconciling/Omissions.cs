using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Tests.Planning;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Drops random security settings from a cluster's spec, as an incomplete manifest does. From the first
/// omission on, each pod and policy that the operator writes must admit the same clients as the complete spec asked
/// for.</summary>
internal sealed class Omissions(Harness world, int seed)
{
    private static readonly Action<KvClusterSpec>[] All =
    [
        spec => spec.Tls = null,
        spec => spec.Tls = new TlsSpec(),
        spec => spec.Tls?.Client = null,
        spec => spec.Tls?.Peer = null,
        spec => spec.Tls?.Client?.RequireClientCertificate = null,
        spec => spec.NetworkPolicy = null,
        spec => spec.NetworkPolicy = new NetworkPolicySpec(),
        spec => spec.NetworkPolicy?.Enabled = null,
        spec => spec.NetworkPolicy?.ClientsFrom = null,
        spec => spec.NetworkPolicy?.MetricsFrom = null,
        spec => spec.Auth = null,
        spec => spec.Auth = new AuthSpec(),
    ];

    private readonly Random _random = new(seed);
    private KvClusterSpec? _complete;

    /// <summary>A spec in which both ports and the network are closed explicitly.</summary>
    public static void Close(KvClusterSpec spec)
    {
        spec.Tls = new TlsSpec { Client = new() { RequireClientCertificate = true }, Peer = new() };
        spec.NetworkPolicy = new NetworkPolicySpec { Enabled = true, ClientsFrom = [], MetricsFrom = [] };
    }

    public static void OmitOne(KvClusterSpec spec, Random random) => All[random.Next(All.Length)](spec);

    /// <summary>Leaves one setting out. That begins only once the operator has applied the complete spec.</summary>
    public void Strike()
    {
        if (_complete is null)
        {
            if (world.Cluster is not { Status.Phase: "Running" or "Standby" } cluster ||
                cluster.Status.ObservedGeneration != cluster.Generation())
            {
                return;
            }

            _complete = KubernetesJson.Clone(cluster.Spec);
            world.CallFaultInjector.CheckInvariants += Check;
        }

        world.Change(each => OmitOne(each.Spec, _random));
    }

    private void Check(Call call)
    {
        if (call is { What: "create V1Pod", After: V1Pod pod } && MemberPod.ModeOf(pod, TlsPort.Client) is not null)
            Check(pod);
        if (_complete!.NetworkPolicy?.Enabled != true || (call.Before ?? call.After) is not V1NetworkPolicy)
            return;
        Demand(!call.What.StartsWith("delete", StringComparison.Ordinal), "the deletion of the NetworkPolicy");
        Demand(
            call.After is not V1NetworkPolicy policy || policy.Spec.Ingress.All(rule => rule.FromProperty is not null),
            "a NetworkPolicy that admits all sources");
    }

    private void Check(V1Pod pod)
    {
        TlsSpec tls = _complete!.Tls!;
        static TlsMode ModeOf(bool? isEnabled) => isEnabled == false ? TlsMode.Plain : TlsMode.Tls;
        Demand(MemberPod.ModeOf(pod, TlsPort.Client) == ModeOf(tls.Client!.Enabled), "another client port");
        Demand(MemberPod.ModeOf(pod, TlsPort.Peer) == ModeOf(tls.Peer!.Enabled), "another peer port");
        Demand(
            MemberPod.HasFlag(pod, NodeFlags.RequireClientCertificate) == (tls.Client.RequireClientCertificate == true),
            "another demand for client certificates");
    }

    private static void Demand(bool isLawful, string what)
    {
        if (!isLawful)
            throw new UnsafeActionException($"{what} after an omission");
    }
}
