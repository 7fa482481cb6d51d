namespace Kv.Kubernetes.Reconciliation;

/// <summary>The non-generic view of a controller, used to start and stop it.</summary>
public interface IController
{
    string Name { get; }

    /// <summary>Runs until stopped, and returns when all workers have exited.</summary>
    Task RunAsync(CancellationToken cancellationToken);
}
