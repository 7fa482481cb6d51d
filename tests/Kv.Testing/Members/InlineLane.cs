using Kv.Files;

namespace Kv.Testing.Members;

/// <summary>A lane that runs its work on the posting thread.</summary>
public sealed class InlineLane : ILane
{
    public void Post(Action work) => work();
}
