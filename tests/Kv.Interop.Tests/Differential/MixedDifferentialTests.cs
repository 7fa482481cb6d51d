using Kv.Testing;

namespace Kv.Interop.Tests.Differential;

/// <summary>Compares a cluster of kv-node and etcd members with a lone etcd; see <see cref="DifferentialRun"/>.
/// A member can change its program at each restart.</summary>
public sealed class MixedDifferentialTests
{
    [Theory]
    [Seeds(1)]
    public Task Kv_nodes_beside_etcd_members_answer_like_a_lone_etcd(int seed) =>
        DifferentialRun.RunAsync(seed, ReferenceEtcd.Program);
}
