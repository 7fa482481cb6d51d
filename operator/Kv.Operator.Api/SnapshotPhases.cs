namespace Kv.Operator.Api;

/// <summary>The values of a KvSnapshot's status.phase.</summary>
public static class SnapshotPhases
{
    public const string Pending = nameof(Pending);
    public const string Running = nameof(Running);
    public const string Verifying = nameof(Verifying);
    public const string Done = nameof(Done);
    public const string Failed = nameof(Failed);
}
