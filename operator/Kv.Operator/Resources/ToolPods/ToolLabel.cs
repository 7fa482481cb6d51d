namespace Kv.Operator.Resources.ToolPods;

/// <summary>The Kubernetes label that selects the pods of one helper, such as one Job or one cluster's
/// archiver.</summary>
internal sealed record ToolLabel(string Key, string Value)
{
    public string Selector => $"{Key}={Value}";
}
