using System.Text.Json.Nodes;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.ApiServer.Errors;

/// <summary>A validation error for one field, worded as in Kubernetes.</summary>
internal sealed record FieldError(string Field, string Reason, string Message)
{
    public static FieldError Invalid(string field, JsonNode? value, string detail) =>
        new(field, "FieldValueInvalid", $"Invalid value: {Show(value)}: {detail}");

    public static FieldError Required(string field, string detail = "") =>
        new(field, "FieldValueRequired", detail.Length == 0 ? "Required value" : $"Required value: {detail}");

    public static FieldError Forbidden(string field, string detail) =>
        new(field, "FieldValueForbidden", $"Forbidden: {detail}");

    public static FieldError Duplicate(string field, JsonNode? value) =>
        new(field, "FieldValueDuplicate", $"Duplicate value: {Show(value)}");

    public static FieldError NotSupported(string field, JsonNode? value, IEnumerable<JsonNode?> supported) =>
        new(field, "FieldValueNotSupported",
            $"Unsupported value: {Show(value)}: supported values: {string.Join(", ", supported.Select(Quote))}");

    public static FieldError TooLong(string field, long most) =>
        new(field, "FieldValueTooLong", $"Too long: may not be more than {most} bytes");

    public static FieldError TooMany(string field, int count, long most) =>
        new(field, "FieldValueTooMany", $"Too many: {count}: must have at most {most} items");

    public static FieldError WrongType(string field, JsonNode? value, string expected) =>
        new(field, "FieldValueTypeInvalid",
            $"Invalid value: \"{TypeOf(value)}\": {field} in body must be of type {expected}: \"{TypeOf(value)}\"");

    /// <summary>Added when other errors caused the CEL rules to be skipped.</summary>
    public static FieldError RulesSkipped { get; } = new("<nil>", "FieldValueInvalid",
        "Invalid value: null: some validation rules were not checked because the object was invalid; correct the "
        + "existing errors to complete validation");

    /// <summary>Whether this error causes the CEL rules to be skipped.</summary>
    public bool SkipsRules => Reason is "FieldValueRequired" or "FieldValueTypeInvalid" or "FieldValueNotSupported"
        or "FieldValueTooLong" or "FieldValueTooMany";

    public JsonObject ToCause() => new() { ["reason"] = Reason, ["message"] = Message, ["field"] = Field };

    public override string ToString() => $"{Field}: {Message}";

    private static string Show(JsonNode? value) => value?.ToJsonString(JsonText.Plain) ?? "null";

    private static string Quote(JsonNode? value) =>
        JsonFields.AsText(value) is null ? $"\"{Show(value)}\"" : Show(value);

    private static string TypeOf(JsonNode? value) => value?.GetValueKind() switch
    {
        System.Text.Json.JsonValueKind.Object => "object",
        System.Text.Json.JsonValueKind.Array => "array",
        System.Text.Json.JsonValueKind.String => "string",
        System.Text.Json.JsonValueKind.Number => JsonFields.AsInteger(value) is null ? "number" : "integer",
        System.Text.Json.JsonValueKind.True or System.Text.Json.JsonValueKind.False => "boolean",
        _ => "null",
    };
}
