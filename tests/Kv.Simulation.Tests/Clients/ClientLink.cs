using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;

namespace Kv.Simulation.Tests.Clients;

/// <summary>The simulated network between a client and the members. It delays requests and responses, and drops some.
/// </summary>
internal sealed class ClientLink(SimulatedWorld world, Cluster cluster)
{
    private static readonly TimeSpan UsualDelay = TimeSpan.FromMilliseconds(0.5);
    private static readonly TimeSpan TimeoutLeast = TimeSpan.FromSeconds(0.5);
    private static readonly TimeSpan TimeoutMost = TimeSpan.FromSeconds(9);

    private readonly RandomLatency _latency = new(world, UsualDelay);
    private ulong _preferred;

    public double Loss { get; set; }

    /// <summary>Sends a request to one member. At most one callback runs: <paramref name="answered"/> when the response
    /// arrives, <paramref name="gaveUp"/> on timeout, or <paramref name="refused"/> if the member is unreachable.
    /// </summary>
    /// <param name="serve">Handles the request on the member and passes the response to its callback.</param>
    /// <param name="host">By default, the member that the clients are with at present.</param>
    public void Call<T>(
        Action<MemberProcess, Action<T>> serve, Action<T> answered, Action gaveUp, Action refused, Host? host = null)
    {
        bool isOpen = true;
        void EndBy(Action end)
        {
            if (!isOpen)
                return;
            isOpen = false;
            end();
        }

        world.After(world.Between(TimeoutLeast, TimeoutMost), () => EndBy(gaveUp));
        host ??= Choose();
        world.After(_latency.Draw(), () =>
        {
            if (host.Process is not { } process)
            {
                EndBy(refused);
                return;
            }

            if (world.Chance(Loss))
                return;
            process.Do(() => serve(process, answer =>
            {
                if (!world.Chance(Loss))
                    world.After(_latency.Draw(), () => EndBy(() => answered(answer)));
            }));
        });
    }

    /// <summary>Picks one of the members that take themselves for the leader, if there is any.</summary>
    public Host? PickLeader()
    {
        Host[] leaders = [.. cluster.Hosts.Where(host => host.Process is { View.IsLeader: true })];
        return leaders.Length > 0 ? world.Pick(leaders) : null;
    }

    // A client stays with a member for a while.
    private Host Choose()
    {
        IReadOnlyList<Host> hosts = cluster.Hosts;
        if (cluster.Find(_preferred) is not { IsRetired: false, Process: not null } || world.Chance(0.05))
            _preferred = world.Pick(hosts).Id;
        return cluster.Find(_preferred)!;
    }
}
