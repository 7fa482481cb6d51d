using Etcdserverpb;
using Kv.Raft;
using Kv.Simulation.Tests.World;

namespace Kv.Simulation.Tests.Checks;

/// <summary>Checks that an acknowledged grant or renewal holds for its full TTL. Until then, no member may expire the
/// lease or report it as missing, even after a leader change.</summary>
internal sealed class LeaseGuarantees(SimulatedWorld world)
{
    // The leader that expires a lease may have a clock that runs at twice the real speed.
    private const double FastestClock = 2;

    private readonly Dictionary<long, TimeSpan> _livesUntil = [];

    /// <summary>Records an acknowledged TTL for a request sent at <paramref name="asked"/>.</summary>
    public void OnKept(long lease, long seconds, TimeSpan asked) =>
        _livesUntil[lease] = asked + (TimeSpan.FromSeconds(seconds) / FastestClock);

    /// <summary>Called when a member reports to a client that the lease does not exist.</summary>
    public void OnGone(long lease) => RequireOver(lease, "said to be gone");

    /// <summary>Called when a member reports the remaining time of a lease, rounded down to seconds.</summary>
    public void OnRemaining(long lease, long seconds) =>
        RequireOver(lease, $"said to end within {seconds + 1} s", TimeSpan.FromSeconds(seconds + 1));

    /// <summary>The client is revoking the lease, so it may end at any time from now on.</summary>
    public void Release(long lease) => _livesUntil.Remove(lease);

    public void OnApplied(IReadOnlyList<Entry> entries)
    {
        if (_livesUntil.Count == 0)
            return;
        foreach (Entry entry in entries)
        {
            if (entry.Type == EntryType.Normal && !entry.Data.IsEmpty
                && InternalRaftRequest.Parser.ParseFrom(entry.Data.Span).LeaseRevoke is { } revoke)
            {
                RequireOver(revoke.ID, "revoked");
            }
        }
    }

    private void RequireOver(long lease, string what, TimeSpan within = default)
    {
        if (_livesUntil.TryGetValue(lease, out TimeSpan until) && world.Now + within < until)
            throw new SimulationFailedException($"lease {lease} was {what} before its time, {until.TotalSeconds} s");
    }
}
