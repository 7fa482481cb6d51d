namespace Kv.Sandbox.Cluster;

/// <summary>The manifest that runs the operator in the sandbox, with the RBAC rules of the chart.</summary>
internal static class OperatorManifest
{
    public static string Read() =>
        ReadFile("operator.yaml").Replace("rules: []", $"rules:\n{ReadFile("rules.yaml")}", StringComparison.Ordinal);

    private static string ReadFile(string name) =>
        File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Manifests", name));
}
