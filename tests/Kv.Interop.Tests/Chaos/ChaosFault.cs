namespace Kv.Interop.Tests.Chaos;

/// <summary>A fault injected into one member, and how to heal it.</summary>
/// <param name="OfLeader">Whether it targets the leader or a follower.</param>
/// <param name="OutageMax">The longest allowed period without an acknowledged write.</param>
internal sealed record ChaosFault(
    string Name,
    bool OfLeader,
    TimeSpan OutageMax,
    Func<ChaosCluster, string, Task> Begin,
    Func<ChaosCluster, string, Task> End)
{
    // The members' election timeout (the default).
    public static readonly TimeSpan Election = TimeSpan.FromSeconds(1);

    // Added to the two election timeouts. Covers the client's 100 ms interval and the vote itself on a busy two-core
    // machine.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(0.5);

    private static readonly TimeSpan Failover = (2 * Election) + Margin;

    // A follower fault or a slow link should cost at most a retry.
    private static readonly TimeSpan NoOutage = TimeSpan.FromSeconds(1.5);

    /// <summary>Whether the fault should cost exactly one election.</summary>
    public bool CostsAnElection => OutageMax == Failover;

    public static IEnumerable<ChaosFault> All
    {
        get
        {
            foreach (bool ofLeader in (bool[])[true, false])
            {
                string whom = ofLeader ? "leader" : "follower";
                TimeSpan most = ofLeader ? Failover : NoOutage;
                yield return new($"{whom} killed", ofLeader, most, Kill, Restart);
                yield return new($"{whom} paused", ofLeader, most, Signal("STOP"), Signal("CONT"));
                yield return new($"{whom} cut off", ofLeader, most, Net((faults, name) => faults.Isolate(name)), Heal);
            }

            yield return new("leader mute", true, Failover, Net((faults, name) => faults.Mute(name)), Heal);

            // The leader first needs up to two election timeouts to notice that it gets no responses.
            yield return new(
                "leader deaf", true, Failover + (2 * Election), Net((faults, name) => faults.Deafen(name)), Heal);
            yield return new(
                "connections half open", true, Failover, Net((faults, name) => faults.HalfOpen(name)), Heal);
            yield return new(
                "slow links",
                false,
                NoOutage,
                Net((faults, _) => faults.SlowAll(TimeSpan.FromMilliseconds(40), rate: 512 * 1024)),
                Heal);
        }
    }

    private static Task Kill(ChaosCluster chaos, string name) => chaos.Members.KillAsync(name);

    private static Task Restart(ChaosCluster chaos, string name) => chaos.Members.RestartAsync(name);

    private static Task Heal(ChaosCluster chaos, string name)
    {
        chaos.Faults.Heal();
        return Task.CompletedTask;
    }

    private static Func<ChaosCluster, string, Task> Signal(string signal) =>
        (chaos, name) => chaos.Members.Nodes[name].SendAsync(signal);

    private static Func<ChaosCluster, string, Task> Net(Action<Faults, string> change) => (chaos, name) =>
    {
        change(chaos.Faults, name);
        return Task.CompletedTask;
    };
}
