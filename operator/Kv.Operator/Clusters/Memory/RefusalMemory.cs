using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Memory;

/// <summary>Remembers which of a cluster's actions the API server has refused lately.</summary>
public sealed class RefusalMemory
{
    private const int CountMax = 32;

    /// <summary>An action that the plan still wants is tried again long before this time has passed. An older refusal
    /// therefore belongs to an action that is no longer wanted, and is forgotten.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromMinutes(3);

    private RefusedAction[] _refusals = [];

    public IReadOnlyList<RefusedAction> Recent(DateTimeOffset now) =>
        [.. _refusals.Where(refusal => now - refusal.At < AgeMax)];

    /// <summary>Notes a refusal, in place of any earlier refusal of the same action.</summary>
    public void Add(RefusedAction refusal)
    {
        Forget(refusal.Action);
        _refusals = [.. _refusals.Append(refusal).TakeLast(CountMax)];
    }

    public void Forget(ClusterAction action) =>
        _refusals = Array.FindAll(_refusals, refusal => !refusal.IsRepeatedBy(action));
}
