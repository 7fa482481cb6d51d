namespace Kv.Sandbox.Processes;

/// <summary>.NET runtime settings for fast startup: no PGO instrumentation, no second mapping of code, and no tiered
/// recompilation while a process starts. They cut the sandbox's startup cost, which dominates on small machines, by a
/// third. They do not suit long-running servers.</summary>
internal static class QuickStart
{
    private static readonly (string Name, string Value)[] Variables =
    [
        ("DOTNET_TieredPGO", "0"),
        ("DOTNET_EnableWriteXorExecute", "0"),
        ("DOTNET_TC_CallCountingDelayMs", "100"),
    ];

    /// <summary>Adds the variables that are not already set.</summary>
    public static void AddTo(IDictionary<string, string?> environment)
    {
        foreach ((string name, string value) in Variables)
            environment.TryAdd(name, value);
    }
}
