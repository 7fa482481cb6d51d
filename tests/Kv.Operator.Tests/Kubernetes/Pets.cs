using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Reconciliation;

namespace Kv.Operator.Tests.Kubernetes;

/// <summary>A custom resource for tests of controllers.</summary>
[KubernetesEntity(Group = "example.io", ApiVersion = "v1", Kind = "Pet", PluralName = "pets")]
public sealed class Pet : CustomKubernetesEntity<PetSpec, PetStatus>;

public sealed class PetSpec : ApiModel
{
    public string? Food { get; set; }
}

public sealed class PetStatus : ApiModel
{
    public string? Mood { get; set; }
}

/// <summary>A controller with test-supplied behaviour that records every call.</summary>
internal sealed class PetController : IEntityController<Pet>
{
    private readonly System.Threading.Channels.Channel<string> _calls =
        System.Threading.Channels.Channel.CreateBounded<string>(10_000);

    public Func<Pet, CancellationToken, Task<ReconciliationResult<Pet>>> OnReconcile { get; set; } =
        (pet, _) => Task.FromResult(ReconciliationResult<Pet>.Success(pet));

    public int Waiting => _calls.Reader.Count;

    public Task<ReconciliationResult<Pet>> ReconcileAsync(Pet entity, CancellationToken cancellationToken)
    {
        Tell($"reconcile {entity.Name()} {entity.ResourceVersion()}");
        return OnReconcile(entity, cancellationToken);
    }

    public Task<ReconciliationResult<Pet>> DeletedAsync(Pet entity, CancellationToken cancellationToken)
    {
        Tell($"deleted {entity.Name()} {entity.ResourceVersion()}");
        return Task.FromResult(ReconciliationResult<Pet>.Success(entity));
    }

    public void Tell(string call) => Assert.True(_calls.Writer.TryWrite(call));

    public async Task<string> CallAsync() =>
        await _calls.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(2));
}

internal sealed class PetFinalizer(PetController reported) : IEntityFinalizer<Pet>
{
    public Func<Pet, Task<ReconciliationResult<Pet>>> OnFinalizeAsync { get; set; } =
        pet => Task.FromResult(ReconciliationResult<Pet>.Success(pet));

    public Task<ReconciliationResult<Pet>> FinalizeAsync(Pet entity, CancellationToken cancellationToken)
    {
        reported.Tell($"finalize {entity.Name()} {entity.ResourceVersion()}");
        return OnFinalizeAsync(entity);
    }
}
