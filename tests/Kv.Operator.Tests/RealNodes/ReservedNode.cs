using System.Security.Cryptography;
using System.Text.Json;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>A node that one test adds for itself. Its taint keeps the pods of other tests away.</summary>
internal sealed class ReservedNode : IAsyncDisposable
{
    public string Name { get; } = $"reserved-{RandomNumberGenerator.GetHexString(6, lowercase: true)}";

    public static async Task<ReservedNode> AddAsync()
    {
        var node = new ReservedNode();
        await node.ChangeAsync("add");
        return node;
    }

    /// <param name="action">An action of <c>cluster.sh node</c>.</param>
    public Task ChangeAsync(string action) => RealCluster.RunAsync("node", action, Name);

    /// <summary>Places exactly one member here. If the node is lost, its pod is evicted at once instead of after five
    /// minutes.</summary>
    public void HostOneMember(KvClusterSpec spec) => spec.Scheduling = new SchedulingSpec
    {
        Tolerations =
        [
            new V1Toleration { Key = "reserved", Value = Name },
            new V1Toleration { Key = "node.kubernetes.io/unreachable", Effect = "NoExecute", TolerationSeconds = 0 },
        ],
        Affinity = JsonElement.Parse($$"""
            {
              "nodeAffinity": { "preferredDuringSchedulingIgnoredDuringExecution": [{
                "weight": 100,
                "preference": {
                  "matchExpressions": [{ "key": "kubernetes.io/hostname", "operator": "In", "values": ["{{Name}}"] }]
                }
              }] },
              "podAntiAffinity": { "requiredDuringSchedulingIgnoredDuringExecution": [
                {
                  "labelSelector": { "matchExpressions": [{ "key": "{{Names.Cluster}}", "operator": "Exists" }] },
                  "topologyKey": "kubernetes.io/hostname"
                }
              ] }
            }
            """),
    };

    public V1Pod PodOf(ScenarioCluster cluster) => Assert.Single(cluster.Pods, pod => pod.Spec.NodeName == Name);

    public async ValueTask DisposeAsync() => await ChangeAsync("remove");
}
