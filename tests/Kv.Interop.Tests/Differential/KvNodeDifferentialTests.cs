using Kv.Testing;

namespace Kv.Interop.Tests.Differential;

/// <summary>Compares three kv-node members with a lone etcd; see <see cref="DifferentialRun"/>.</summary>
public sealed class KvNodeDifferentialTests
{
    [Theory]
    [Seeds(1)]
    public Task Three_kv_nodes_with_faults_answer_like_a_lone_etcd(int seed) => DifferentialRun.RunAsync(seed);
}
