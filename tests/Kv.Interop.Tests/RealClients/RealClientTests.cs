using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.RealClients;

/// <summary>Runs the applications in <c>tests/clients</c> through the same faults on kv-node and on etcd. The libraries
/// have faults of their own, so a loss counts only if the run on etcd does not have it.</summary>
[OutsideGate("JsonWatchResumeTests and RollingRestartTests check watches and leases across restarts.")]
public sealed class RealClientTests(ITestOutputHelper output)
{
    private const int DefaultRuns = 2;

    public static TheoryData<int> Seeds =>
        [.. Enumerable.Range(TestScale.Of("KV_CLIENT_SEED", 0), TestScale.Of("KV_CLIENT_RUNS", DefaultRuns))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task No_client_loses_an_event_a_lease_or_a_lock_that_it_keeps_with_etcd(int seed)
    {
        using var folder = new TempDirectory();
        ClientProgram[] programs = await ClientProgram.FindAllAsync(folder.Path);
        string key = Path.Combine(folder.Path, "token.key");
        await File.WriteAllTextAsync(key, new string('k', 32), TestContext.Current.CancellationToken);

        // A signed token outlives a restart, so the libraries resume on their own. A simple one needs a new login.
        string tokens = seed % 2 == 0 ? $"jwt,priv-key={key},sign-method=HS256,ttl=1h" : "simple";
        string[] losses = await LossesOnAsync(NodeProgram.Ours);

        // etcd's run matters only after a loss. The default seeds always make it, so that it is known to work.
        if (losses.Length > 0 || seed < DefaultRuns)
            Assert.Empty(losses.Except(await LossesOnAsync(NodeProgram.Etcd35)));

        async Task<string[]> LossesOnAsync(NodeProgram server)
        {
            RunningClient[] clients = await FaultRun.PlayAsync(server, programs, tokens, seed);
            foreach (RunningClient client in clients)
            {
                output.WriteLine($"Seed {seed} on {server}: {client}");
                if (!client.Losses.IsEmpty)
                    output.WriteLine(client.Messages);
            }

            return [.. clients.SelectMany(client => client.Losses.Keys.Select(kind => $"{client.Name}: {kind}"))];
        }
    }
}
