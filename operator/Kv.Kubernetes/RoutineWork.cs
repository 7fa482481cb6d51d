namespace Kv.Kubernetes;

/// <summary>Marks a reconcile that no change has asked for: one at the start, or after a long requeue delay. Such work
/// waits for the rest, in the queue and at the limit on API requests. The mark follows the reconcile's own calls.
/// </summary>
public static class RoutineWork
{
    private static readonly AsyncLocal<bool> Mark = new();

    /// <summary>A reconcile that finds something to repair sets this to false.</summary>
    public static bool IsCurrent
    {
        get => Mark.Value;
        set => Mark.Value = value;
    }
}
