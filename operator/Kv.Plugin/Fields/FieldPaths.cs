using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Kv.Plugin.Fields;

/// <summary>Derives the JSON paths of our custom resources' fields from the types of Kv.Operator.Api, so that the
/// compiler checks each path.</summary>
/// <remarks>The plugin keeps each object as plain JSON instead of deserializing it into those types, because it must
/// work with operators of every release: a field may be missing, and unknown fields and values must survive a copy.
/// The plugin uses only constants and <c>nameof</c> of Kv.Operator.Api. The compiler turns both into strings, so the
/// published plugin contains neither that assembly nor the Kubernetes client beneath it.</remarks>
internal static class FieldPaths
{
    /// <summary>Turns a chain of properties into a dotted JSON path. For example,
    /// <c>PathOf(nameof(KvClusterStatus.Seal.CalledOff))</c> returns "seal.calledOff".</summary>
    /// <param name="property">A <c>nameof</c> expression that begins with a type and continues with properties.</param>
    /// <param name="expression">The source text of that expression, which the compiler fills in. The text is needed
    /// because the value of <c>nameof</c> is only the last name of the chain.</param>
    public static string PathOf(string property, [CallerArgumentExpression(nameof(property))] string expression = "")
    {
        const string Start = "nameof(";
        bool isChain = expression.StartsWith(Start, StringComparison.Ordinal) &&
            expression.EndsWith($".{property})", StringComparison.Ordinal);
        if (!isChain)
            throw new ArgumentException($"Expected nameof(Type.Property), but got {expression}.", nameof(property));

        IEnumerable<string> properties = expression[Start.Length..^1].Split('.').Skip(1);
        return string.Join('.', properties.Select(JsonNamingPolicy.CamelCase.ConvertName));
    }
}
