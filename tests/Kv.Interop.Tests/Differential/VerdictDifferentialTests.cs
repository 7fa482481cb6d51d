using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Differential;

/// <summary>Compares kv-node with etcd in one cluster with authentication; see <see cref="VerdictRun"/>.</summary>
public sealed class VerdictDifferentialTests
{
    [Theory]
    [Seeds(1)]
    public async Task Kv_node_and_etcd_give_each_request_the_same_verdict(int seed)
    {
        await using VerdictRun run = await VerdictRun.StartAsync(new Random(seed));

        await run.PlayAsync(TestScale.Of("KV_VERDICT_OPERATIONS", 2000));
    }
}
