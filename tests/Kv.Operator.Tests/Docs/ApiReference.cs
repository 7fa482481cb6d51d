using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Tests.Docs;

/// <summary>Generates the API reference from the CRDs.</summary>
internal static class ApiReference
{
    private const string Head =
        """
        # API reference

        This page lists every field of the operator's resources (`apiVersion: kvoperator.io/v1`). For
        examples, see the [manual](README.md).

        - KvCluster: [spec](#kvcluster-spec), [status](#kvcluster-status),
          [validation rules](#kvcluster-validation-rules)
        - KvSnapshot: [spec](#kvsnapshot-spec), [status](#kvsnapshot-status),
          [validation rules](#kvsnapshot-validation-rules)
        - KvUser: [spec](#kvuser-spec), [status](#kvuser-status), [validation rules](#kvuser-validation-rules)
        - KvRestore: [spec](#kvrestore-spec), [status](#kvrestore-status),
          [validation rules](#kvrestore-validation-rules)

        To judge a cluster, read `status.attention` and [`status.problems`](troubleshooting.md#what-to-watch). The
        operator's own [bookkeeping](#kvcluster-bookkeeping) is listed apart, after each status.

        In a field's path, `[]` stands for each item of a list and `{}` for each value of a map. A field marked
        "required" must be set whenever its parent is set.

        This page and the [CRDs](../crds) are generated from the types in `operator/Kv.Operator.Api`. To regenerate
        them, run the tests `ApiReferenceTests` and `CrdTests` with `KV_REWRITE=1`.

        """;

    private const string BookkeepingNote =
        "The operator remembers its own work in these fields. You need not watch them, and must not edit them.\n\n";

    public static string Write()
    {
        var text = new StringBuilder(Head);
        foreach (V1CustomResourceDefinition definition in CrdFiles.Definitions)
            Write(text, definition);
        return text.ToString();
    }

    private static void Write(StringBuilder text, V1CustomResourceDefinition definition)
    {
        V1CustomResourceDefinitionNames names = definition.Spec.Names;
        V1JSONSchemaProps schema = definition.Spec.Versions!.Single().Schema!.OpenAPIV3Schema!;
        text.Append(CultureInfo.InvariantCulture, $"\n## {names.Kind}\n\n{schema.Description}");
        text.Append(CultureInfo.InvariantCulture, $" Short name: `{string.Join("`, `", names.ShortNames ?? [])}`.\n");
        ILookup<bool, Field> status = Below("status", schema.Properties!["status"])
            .ToLookup(field => Bookkeeping.Includes(names.Kind, field.Path));
        WriteTable(text, $"{names.Kind} spec", Below("spec", schema.Properties["spec"]));
        WriteTable(text, $"{names.Kind} status", status[false]);
        if (status.Contains(true))
            WriteTable(text, $"{names.Kind} bookkeeping", status[true], BookkeepingNote);

        string[] rules = [.. Rules(schema)];
        if (rules.Length == 0)
            return;
        text.Append(CultureInfo.InvariantCulture, $"\n### {names.Kind} validation rules\n\n");
        text.Append("The API server rejects an object that breaks one of these rules, with the message shown.\n\n");
        foreach (string rule in rules)
            text.Append(CultureInfo.InvariantCulture, $"- {Cell(rule)}\n");
    }

    private static void WriteTable(StringBuilder text, string title, IEnumerable<Field> fields, string note = "")
    {
        text.Append(CultureInfo.InvariantCulture, $"\n### {title}\n\n{note}");
        text.Append("| Field | Type | Default | Description | Allowed values |\n|---|---|---|---|---|\n");
        foreach (Field field in fields)
            text.Append(field.Row());
    }

    /// <summary>All nested fields, parents before children.</summary>
    private static IEnumerable<Field> Below(string path, V1JSONSchemaProps schema)
    {
        var properties = schema.Properties ?? new Dictionary<string, V1JSONSchemaProps>();
        foreach ((string name, V1JSONSchemaProps property) in properties)
        {
            string here = $"{path}.{name}";
            yield return new Field(here, property, schema.Required?.Contains(name) == true);
            var inner = (V1JSONSchemaProps?)(property.Items ?? property.AdditionalProperties);
            string below = property.Items is not null ? $"{here}[]" : inner is not null ? $"{here}{{}}" : here;
            foreach (Field field in Below(below, inner ?? property))
                yield return field;
        }
    }

    private static IEnumerable<string> Rules(V1JSONSchemaProps schema)
    {
        IEnumerable<string> own = (schema.XKubernetesValidations ?? []).Select(rule => rule.Message ?? rule.Rule);
        V1JSONSchemaProps?[] inner =
            [.. schema.Properties?.Values ?? [], (V1JSONSchemaProps?)(schema.Items ?? schema.AdditionalProperties)];
        return own.Concat(inner.OfType<V1JSONSchemaProps>().SelectMany(Rules)).Distinct();
    }

    /// <summary>Escapes pipes, which would end a table cell.</summary>
    private static string Cell(string text) => text.Replace("|", "\\|", StringComparison.Ordinal);

    private sealed record Field(string Path, V1JSONSchemaProps Schema, bool IsRequired)
    {
        private static readonly string[] OfKubernetes =
        [
            "spec.resources.", "spec.snapshots.resources.", "spec.upgrade.resources.", "spec.archive.resources.",
            "spec.scheduling.tolerations[].", "spec.imagePullSecrets[].",
        ];

        private bool IsOfKubernetes => OfKubernetes.Any(each => Path.StartsWith(each, StringComparison.Ordinal));

        private bool IsOfCondition => Path.StartsWith("status.conditions[].", StringComparison.Ordinal);

        private string StandardDescription => this switch
        {
            { IsOfKubernetes: true } => "Same as in a Kubernetes pod spec.",
            { IsOfCondition: true } => "Standard field of a Kubernetes condition.",
            _ => "",
        };

        public string Row()
        {
            string what = Cell(Schema.Description ?? StandardDescription);
            string fallback = IsRequired ? "required" : Code(((JsonNode?)Schema.DefaultProperty)?.ToJsonString());
            return $"| `{Path}` | {TypeOf(Schema)} | {fallback} | {what} | {Allowed(Schema)} |\n";
        }

        private static string TypeOf(V1JSONSchemaProps schema) => schema switch
        {
            { XKubernetesIntOrString: true } => "integer or string",
            { XKubernetesPreserveUnknownFields: true } => "Kubernetes object",
            { Items: V1JSONSchemaProps item } => $"list of {TypeOf(item)}",
            { AdditionalProperties: V1JSONSchemaProps value } => $"map of {TypeOf(value)}",
            { Format: "date-time" } => "time",
            _ => schema.Type ?? "",
        };

        private static string Allowed(V1JSONSchemaProps schema)
        {
            var parts = new List<string>();
            if (schema.EnumProperty is { } values)
                parts.Add(string.Join(", ", values.Select(value => Code(value.ToString()))));
            if (Span(schema.Minimum, schema.Maximum) is { } range)
                parts.Add(range);
            if (Span(schema.MinLength, schema.MaxLength) is { } length)
                parts.Add($"{length} characters");
            if ((schema.MaxItems ?? schema.MaxProperties) is { } most)
                parts.Add(string.Create(CultureInfo.InvariantCulture, $"at most {most} entries"));
            if (schema.Pattern is { } pattern)
                parts.Add($"must match {Code(pattern)}");
            if (schema.Items is V1JSONSchemaProps { Pattern: not null } item)
                parts.Add($"each entry: {Allowed(item)}");
            return string.Join("; ", parts);
        }

        private static string? Span(double? least, double? most) => (least, most) switch
        {
            (null, null) => null,
            (_, null) => $"at least {Number(least)}",
            (null, _) => $"at most {Number(most)}",
            _ => $"{Number(least)} to {Number(most)}",
        };

        private static string Number(double? value) => value!.Value.ToString(CultureInfo.InvariantCulture);

        private static string Code(string? text) => text is null ? "" : $"`{Cell(text)}`";
    }
}
