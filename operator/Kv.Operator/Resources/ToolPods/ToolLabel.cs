namespace Kv.Operator.Resources.ToolPods;

/// <summary>The label that tells one tool's pods from all others.</summary>
internal sealed record ToolLabel(string Key, string Value)
{
    public string Selector => $"{Key}={Value}";
}
