namespace Kv.Sandbox.ApiServer.Cel;

/// <summary>A node of a CEL syntax tree.</summary>
internal abstract record CelNode
{
    /// <summary>A literal value.</summary>
    public sealed record Literal(object? Value) : CelNode;

    public sealed record Variable(string Name) : CelNode;

    /// <summary><c>target.field</c>, or the presence test <c>has(target.field)</c>.</summary>
    public sealed record Select(CelNode Target, string Field, bool IsTest) : CelNode;

    public sealed record Index(CelNode Target, CelNode Key) : CelNode;

    /// <summary>A call of a member or global function.</summary>
    public sealed record Call(CelNode? Target, string Function, IReadOnlyList<CelNode> Arguments) : CelNode;

    public sealed record Unary(string Operator, CelNode Operand) : CelNode;

    public sealed record Binary(string Operator, CelNode Left, CelNode Right) : CelNode;

    public sealed record Conditional(CelNode Test, CelNode Then, CelNode Otherwise) : CelNode;

    public sealed record ListOf(IReadOnlyList<CelNode> Items) : CelNode;

    public sealed record MapOf(IReadOnlyList<(CelNode Key, CelNode Value)> Entries) : CelNode;

    /// <summary>A macro that iterates over a list or a map's keys: all, exists, exists_one, map or filter.</summary>
    /// <param name="Second">The transform of a map with a filter; otherwise null.</param>
    public sealed record Walk(CelNode Target, string Macro, string Name, CelNode First, CelNode? Second) : CelNode;
}

/// <summary>A CEL expression cannot be parsed or evaluated.</summary>
internal sealed class CelException(string message) : Exception(message);
