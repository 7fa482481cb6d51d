using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Kubelet;
using Kv.Sandbox.Processes;

namespace Kv.Sandbox.Cluster;

/// <summary>Settings of a sandbox.</summary>
internal sealed record SandboxOptions
{
    /// <summary>Holds all state, and is deleted with the sandbox.</summary>
    public required string Directory { get; init; }

    /// <summary>The folder with upstream Kubernetes binaries to use instead of the embedded API server and controllers.
    /// Requires a network namespace in which 10/8 is local; see <c>tests/tools/in-network.sh</c>.</summary>
    public string? UpstreamControlPlane { get; init; }

    /// <summary>The sandbox's address range, reserved at startup.</summary>
    public SandboxNetwork Network { get; init; }

    public IReadOnlyList<(string Name, string Zone)> Nodes { get; init; } =
        [("node-a", "zone-a"), ("node-b", "zone-b"), ("node-c", "zone-c"), ("node-d", "zone-a"), ("node-e", "zone-b")];

    public ImageTable Images { get; init; } = new ImageTable().Add("kv-node", StoreNode.Program).Add("busybox", "");

    public TimeSpan BookmarkInterval { get; init; } = TimeSpan.FromSeconds(10);

    public TimeSpan BackoffFirst { get; init; } = TimeSpan.FromSeconds(1);

    public Action<string> Log { get; init; } = _ => { };
}
