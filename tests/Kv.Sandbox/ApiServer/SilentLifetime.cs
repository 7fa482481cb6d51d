using Microsoft.Extensions.Hosting;

namespace Kv.Sandbox.ApiServer;

/// <summary>A host lifetime that leaves signal handling to the embedding process.</summary>
internal sealed class SilentLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
