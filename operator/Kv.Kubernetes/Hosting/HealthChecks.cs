namespace Kv.Kubernetes.Hosting;

/// <summary>A set of named health checks. Each check returns a description of its problem, or null if it
/// passes.</summary>
public sealed class HealthChecks
{
    private readonly Lock _lock = new();
    private readonly List<(string Name, Func<string?> Check)> _checks = [];

    public void Add(string name, Func<string?> check)
    {
        lock (_lock)
            _checks.Add((name, check));
    }

    /// <summary>Runs all checks and reports one line each, in the API server's format: <c>[+]name ok</c>.</summary>
    public (bool IsHealthy, string Report) Run()
    {
        (string Name, Func<string?> Check)[] checks;
        lock (_lock)
            checks = [.. _checks];
        bool isHealthy = true;
        var report = new System.Text.StringBuilder();
        foreach ((string name, var check) in checks)
        {
            string? finding = check();
            isHealthy &= finding is null;
            report.Append(finding is null ? $"[+]{name} ok\n" : $"[-]{name} failed: {finding}\n");
        }

        return (isHealthy, report.ToString());
    }
}
