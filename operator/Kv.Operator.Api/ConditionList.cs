using k8s.Models;

namespace Kv.Operator.Api;

/// <summary>Updates a list of conditions that several controllers share.</summary>
public static class ConditionList
{
    /// <summary>Replaces the conditions that the caller owns, and keeps all others. Existing conditions keep their
    /// order, so that two controllers do not keep rewriting the list.</summary>
    /// <param name="existing">The stored conditions.</param>
    /// <param name="isOwned">Whether the caller owns a condition.</param>
    /// <param name="updated">All of the caller's conditions. An owned condition that is not among them is removed.
    /// </param>
    public static IList<V1Condition> Replace(
        IEnumerable<V1Condition>? existing, Func<V1Condition, bool> isOwned, IEnumerable<V1Condition> updated)
    {
        List<V1Condition> remaining = [.. updated];
        var result = new List<V1Condition>();
        foreach (V1Condition condition in existing ?? [])
        {
            int index = remaining.FindIndex(each => each.Type == condition.Type);
            if (index >= 0)
            {
                result.Add(remaining[index]);
                remaining.RemoveAt(index);
            }
            else if (!isOwned(condition))
            {
                result.Add(condition);
            }
        }

        result.AddRange(remaining);
        return result;
    }
}
