namespace Kv.Operator.Api;

/// <summary>The values of a KvUser's status.phase that mean that the operator has accepted the user. Any other value
/// names the reason for a refusal.</summary>
public static class UserPhases
{
    public const string Pending = nameof(Pending);
    public const string Ready = nameof(Ready);
}
