namespace Kv.Operator.Api;

/// <summary>The values of phase in an item of a KvCluster's status.members.</summary>
public static class MemberPhases
{
    public const string Joining = nameof(Joining);
    public const string Ready = nameof(Ready);
    public const string Leaving = nameof(Leaving);
    public const string Replacing = nameof(Replacing);
}
