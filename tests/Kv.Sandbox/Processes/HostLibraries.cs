namespace Kv.Sandbox.Processes;

/// <summary>An image brings its own libraries, but the sandbox's pods use the host's. A user without root may have .NET
/// and nghttp2 outside the default folders, so pods inherit the variables that locate them.</summary>
internal static class HostLibraries
{
    private static readonly string[] Variables = ["DOTNET_ROOT", "LD_LIBRARY_PATH"];

    /// <summary>Adds the variables that the pod does not set itself.</summary>
    public static void AddTo(Dictionary<string, string> environment)
    {
        foreach (string name in Variables)
        {
            if (Environment.GetEnvironmentVariable(name) is { Length: > 0 } value)
                environment.TryAdd(name, value);
        }
    }
}
