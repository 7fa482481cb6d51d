using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Kv;

/// <summary>Indicates a bug, not bad input. In a call's handler, it is logged and fails that call. Elsewhere the
/// process exits and recovers from disk, because a short outage is better than data loss.</summary>
public sealed class InvariantViolationException(string message) : Exception(message);

/// <summary>Assertions that stay enabled in production.</summary>
public static class Invariant
{
    public static void Require(
        [DoesNotReturnIf(false)] bool condition,
        [CallerArgumentExpression(nameof(condition))] string expression = "")
    {
        if (!condition)
            Fail(expression);
    }

    // A separate method, so that Require stays small enough to be inlined.
    [DoesNotReturn]
    private static void Fail(string expression) => throw new InvariantViolationException(expression);
}
