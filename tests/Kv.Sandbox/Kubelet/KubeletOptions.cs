using Kv.Sandbox.Processes;

namespace Kv.Sandbox.Kubelet;

/// <summary>Settings of the sandbox's kubelet.</summary>
internal sealed record KubeletOptions
{
    /// <summary>The folder for volumes, logs and container files.</summary>
    public required string Directory { get; init; }

    public required ImageTable Images { get; init; }

    /// <summary>The simulated nodes and their zones.</summary>
    public required IReadOnlyList<(string Name, string Zone)> Nodes { get; init; }

    public required SandboxNetwork Network { get; init; }

    /// <summary>An environment marker that identifies this sandbox's processes.</summary>
    public required string Mark { get; init; }

    /// <summary>Where pods find the API server.</summary>
    public required Uri Server { get; init; }

    /// <summary>How long to wait before the first restart of a container that ended; doubled each time.</summary>
    public TimeSpan BackoffFirst { get; init; } = TimeSpan.FromSeconds(1);

    public TimeSpan BackoffMax { get; init; } = TimeSpan.FromMinutes(5);

    public Action<string> Log { get; init; } = _ => { };
}
