namespace Kv.Sandbox.Cluster;

/// <summary>The manifest that runs the operator in the sandbox, with the RBAC rules of the chart.</summary>
internal static class OperatorManifest
{
    public static string RulesPath { get; } = PathOf("rules.yaml");

    /// <param name="rulesPath">The rules of another release of the chart.</param>
    public static string Read(string? rulesPath = null) => File.ReadAllText(PathOf("operator.yaml"))
        .Replace("rules: []", $"rules:\n{File.ReadAllText(rulesPath ?? RulesPath)}", StringComparison.Ordinal);

    private static string PathOf(string name) => Path.Combine(AppContext.BaseDirectory, "Manifests", name);
}
