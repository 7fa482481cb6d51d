namespace Kv.Node.Tests.Raft;

/// <summary>A random number generator whose values the transcript controls.</summary>
internal sealed class FixedRandom(Func<int> next) : Random
{
    public override int Next(int maxValue) => next();
}
