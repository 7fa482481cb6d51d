using Kv.Operator.Tests.Programs;
using Kv.Sandbox.ApiServer;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Sandbox;

/// <summary>Provides the assembly's shared API server. Each test uses its own namespace.</summary>
public sealed class ApiServerFixture(SharedApiServer shared) : IAsyncLifetime
{
    internal IApiServer Server => shared.Server;

    /// <summary>An administrator client.</summary>
    internal SandboxClient Client => shared.Client;

    /// <summary>A client for the user "guest", which has only explicitly granted permissions.</summary>
    internal SandboxClient Guest => shared.Guest;

    internal Kubectl Kubectl => shared.Kubectl;

    internal Task ClustersDefinedAsync() => shared.ClustersDefinedAsync();

    /// <summary>Creates a unique namespace.</summary>
    internal Task<string> NamespaceAsync() => shared.NamespaceAsync();

    /// <summary>Creates a KvCluster in a namespace of its own.</summary>
    /// <param name="spec">Its spec, as JSON.</param>
    /// <returns>Its path.</returns>
    internal async Task<string> ClusterAsync(string spec)
    {
        await ClustersDefinedAsync();
        string path = ObjectPath.Of("kvoperator.io/v1", "kvclusters", await NamespaceAsync());
        await Client.CreateAsync(path, JsonFields.ParseObject(
            $$"""
            { "apiVersion": "kvoperator.io/v1", "kind": "KvCluster", "metadata": { "name": "demo" }, "spec": {{spec}} }
            """));
        return $"{path}/demo";
    }

    public async ValueTask InitializeAsync() => await shared.StartedAsync();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
