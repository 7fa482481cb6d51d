using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Cel;
using Kv.Sandbox.ApiServer.Errors;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.ApiServer.Schemas;

/// <summary>An x-kubernetes-validations rule. If it is unsupported, <see cref="_node"/> is null and its CRD is
/// rejected.</summary>
internal sealed class CelRule
{
    private readonly CelNode? _node;
    private readonly CelNode? _messageNode;
    private readonly string? _fault;
    private readonly string _message;
    private readonly string _reason;
    private readonly string _fieldPath;

    private CelRule(JsonObject source)
    {
        Expression = source.Text("rule") ?? "";
        _message = source.Text("message") ?? "";
        _reason = source.Text("reason") ?? "FieldValueInvalid";
        _fieldPath = source.Text("fieldPath") ?? "";
        try
        {
            _node = Expression.Length == 0 ? null : CelParser.Parse(Expression);
            if (source.Text("messageExpression") is { Length: > 0 } messageExpression)
                _messageNode = CelParser.Parse(messageExpression);
        }
        catch (CelException fault)
        {
            _fault = fault.Message;
        }

        IsTransition = _node is not null && CelChecker.Mentions(_node, "oldSelf");
    }

    public string Expression { get; }

    /// <summary>Whether the rule uses oldSelf, and so is skipped on creation.</summary>
    public bool IsTransition { get; }

    public static CelRule Read(JsonObject source) => new(source);

    /// <summary>Why the rule is invalid for this schema; null if it is valid.</summary>
    public string? FindFault(Schema schema)
    {
        if (_fault is not null)
            return _fault;
        foreach (CelNode node in new[] { _node, _messageNode }.OfType<CelNode>())
        {
            if (CelChecker.FindFault(node, schema) is { } fault)
                return fault;
        }

        return null;
    }

    /// <summary>Validates a value. Returns null if it passes.</summary>
    public FieldError? Judge(string path, JsonNode? value, JsonNode? old)
    {
        if (_node is null || (IsTransition && old is null))
            return null;
        List<KeyValuePair<string, object?>> variables = [KeyValuePair.Create("self", CelValues.From(value))];
        if (old is not null)
            variables.Add(KeyValuePair.Create("oldSelf", CelValues.From(old)));
        string field = path + _fieldPath;
        try
        {
            return CelEvaluator.Evaluate(_node, variables) is true
                ? null
                : ToFault(field, value, MessageFor(variables));
        }
        catch (CelException fault)
        {
            return ToFault(field, value, $"rule evaluation error: {fault.Message}: {Expression}");
        }
    }

    private FieldError ToFault(string field, JsonNode? value, string message)
    {
        string shown = value switch
        {
            JsonObject => "\"object\"",
            JsonArray => "\"array\"",
            _ => value?.ToJsonString(JsonText.Plain) ?? "null",
        };
        return _reason switch
        {
            "FieldValueRequired" => FieldError.Required(field, message),
            "FieldValueForbidden" => FieldError.Forbidden(field, message),
            "FieldValueDuplicate" => FieldError.Duplicate(field, value?.DeepClone()),
            _ => new FieldError(field, "FieldValueInvalid", $"Invalid value: {shown}: {message}"),
        };
    }

    private string MessageFor(List<KeyValuePair<string, object?>> variables)
    {
        if (_messageNode is not null)
        {
            try
            {
                if (CelEvaluator.Evaluate(_messageNode, variables) is string { Length: > 0 } text)
                    return text;
            }
            catch (CelException)
            {
                // Fall back to the static message.
            }
        }

        return _message.Length > 0 ? _message : $"failed rule: {Expression}";
    }
}
