using System.Text.Json;

namespace Kv.Operator.Resources;

internal static class JsonFaults
{
    /// <summary>Says which field of a free-form part of the spec cannot be read. The exception's own message is not for
    /// users, because it names a .NET type and a byte position.</summary>
    public static string Describe(JsonException exception) =>
        exception.Path?.TrimStart('$', '.') is { Length: > 0 } path
            ? $"the field {path} has the wrong type of value."
            : "it must be an object with fields.";
}
