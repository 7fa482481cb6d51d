using System.Collections.Concurrent;

namespace Kv.Interop.Tests.Chaos;

/// <summary>The current network faults between members, keyed by member name.</summary>
public sealed class Faults(IReadOnlyList<string> names)
{
    private readonly ConcurrentDictionary<(string From, string To), Flow> _flows = new();

    public Flow Between(string from, string to) => _flows.GetOrAdd((from, to), static _ => new Flow());

    /// <summary>Blocks the member's outgoing traffic.</summary>
    public void Mute(string name)
    {
        foreach (string other in Others(name))
            Between(name, other).Stall();
    }

    /// <summary>Blocks the member's incoming traffic.</summary>
    public void Deafen(string name)
    {
        foreach (string other in Others(name))
            Between(other, name).Stall();
    }

    public void Isolate(string name)
    {
        Mute(name);
        Deafen(name);
    }

    /// <summary>Closes the remote end of all the member's connections without notifying the member.</summary>
    public void HalfOpen(string name)
    {
        foreach (string other in Others(name))
            Between(name, other).Break();
    }

    public void SlowAll(TimeSpan delay, int rate)
    {
        foreach (string name in names)
        {
            foreach (string other in Others(name))
                Between(name, other).Slow(delay, rate);
        }
    }

    public void Heal()
    {
        foreach (Flow flow in _flows.Values)
            flow.Heal();
    }

    private IEnumerable<string> Others(string name) => names.Where(other => other != name);
}
