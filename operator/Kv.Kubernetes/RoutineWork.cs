namespace Kv.Kubernetes;

/// <summary>Says whether the current reconcile is routine. A reconcile is routine if no change has asked for it, but
/// only the start of the process or a long requeue delay. Routine work waits for urgent work, both in the queue and at
/// the limit on API requests. The flag flows with the reconcile's own asynchronous calls.</summary>
public static class RoutineWork
{
    private static readonly AsyncLocal<SecretReads?> Mark = new();

    /// <summary>Whether the calling code runs within a routine reconcile. A reconcile that finds something to repair
    /// sets this to false, so that its further requests are urgent.</summary>
    public static bool IsCurrent
    {
        get => Mark.Value is not null;
        set => Mark.Value = value ? new SecretReads() : null;
    }

    /// <summary>Null outside a routine reconcile, because urgent work must see every change.</summary>
    internal static SecretReads? Secrets => Mark.Value;
}
