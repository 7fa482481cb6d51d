using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Schemas;

namespace Kv.Sandbox.ApiServer.Types;

/// <summary>A served kind in one group version.</summary>
internal sealed record ResourceType(string Group, string Version, string Kind, string Plural)
{
    public bool IsNamespaced { get; init; } = true;

    public string Singular { get; init; } = Kind.ToLowerInvariant();

    public IReadOnlyList<string> ShortNames { get; init; } = [];

    public IReadOnlyList<string> Categories { get; init; } = [];

    public bool HasStatus { get; init; }

    public ScalePaths? Scale { get; init; }

    /// <summary>The schema of a custom resource; null for built-in kinds.</summary>
    public Schema? Schema { get; init; }

    /// <summary>The kubectl columns; null to show only name and age.</summary>
    public IReadOnlyList<PrintedColumn>? Columns { get; init; }

    /// <summary>Whether an update may omit the resource version.</summary>
    public bool AllowsUnconditionalUpdate => Schema is null;

    /// <summary>The key prefix in the store, shared by all versions of the kind.</summary>
    public required string StoragePrefix { get; init; }

    /// <summary>Converts between the served and stored forms, if they differ.</summary>
    public ObjectConversion? Conversion { get; init; }

    public IReadOnlyList<string> Verbs { get; init; } = AllVerbs;

    public static IReadOnlyList<string> AllVerbs { get; } =
        ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"];

    /// <summary>The plural with its group, as used in messages.</summary>
    public string QualifiedPlural => Group.Length == 0 ? Plural : $"{Plural}.{Group}";

    public string ApiVersion => Group.Length == 0 ? Version : $"{Group}/{Version}";

    public string KeyOf(string space, string name) =>
        IsNamespaced ? $"{StoragePrefix}{space}/{name}" : StoragePrefix + name;

    /// <summary>The key prefix for all objects, or for those in one namespace.</summary>
    public string PrefixOf(string space) =>
        IsNamespaced && space.Length > 0 ? $"{StoragePrefix}{space}/" : StoragePrefix;
}

/// <summary>The field paths that back the scale subresource.</summary>
internal sealed record ScalePaths(string SpecReplicas, string StatusReplicas, string? Selector);

/// <summary>A kubectl output column.</summary>
/// <param name="Path">A JSONPath; unused if <see cref="Cell"/> is set.</param>
/// <param name="Priority">Above zero for columns shown only with -o wide.</param>
internal sealed record PrintedColumn(string Name, string Type, string Path, int Priority = 0)
{
    public string Description { get; init; } = "";

    public string Format { get; init; } = "";

    /// <summary>Computes the column's value for an object.</summary>
    public Func<JsonObject, JsonNode?>? Cell { get; init; }
}

/// <summary>Conversions between an object's served and stored forms.</summary>
internal sealed record ObjectConversion(Func<JsonObject, JsonObject> ToStored, Func<JsonObject, JsonObject> ToServed);
