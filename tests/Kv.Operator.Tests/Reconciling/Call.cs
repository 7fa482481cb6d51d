namespace Kv.Operator.Tests.Reconciling;

/// <summary>One call from the operator to the API server or a member.</summary>
/// <param name="What">The verb and its target, such as <c>create V1Pod</c> or <c>promote</c>.</param>
/// <param name="Before">The current object, if any.</param>
/// <param name="After">The new object; null for a deletion.</param>
public sealed record Call(string What, object? Before = null, object? After = null)
{
    /// <summary>Whether it changes anything if it succeeds.</summary>
    public bool IsWrite { get; init; } = true;

    /// <summary>Whether the call goes to a member rather than the API server.</summary>
    public bool IsToMember { get; init; }
}
