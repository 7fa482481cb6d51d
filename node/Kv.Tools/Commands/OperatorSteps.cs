using System.Text.RegularExpressions;

namespace Kv.Tools.Commands;

/// <summary>Recognizes the operator's init containers, for which an earlier result is success because they run at every
/// start of a pod. For <c>copy</c> and <c>data detach</c>, released operators pass no flag that says so. Their pods
/// outlive an upgrade, so these forms must not change.</summary>
internal static partial class OperatorSteps
{
    public static bool IsCopy(string target) => CopyTarget().IsMatch(target);

    /// <summary>The token is the UID of the KvCluster, followed by the occasion.</summary>
    public static bool IsDetach(string token) => DetachToken().IsMatch(token);

    [GeneratedRegex(@"/var/lib/(kv/data\.pre-recovery-[0-9]+(-wal)?|kv-log/wal)$")]
    private static partial Regex CopyTarget();

    [GeneratedRegex("^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}-")]
    private static partial Regex DetachToken();
}
