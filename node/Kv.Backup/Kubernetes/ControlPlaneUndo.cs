using Google.Protobuf;
using Mvccpb;

namespace Kv.Backup;

/// <summary>Takes the objects of Kubernetes' API servers out of the undo for a prefix, and plans them by control plane.
/// </summary>
public sealed class ControlPlaneUndo
{
    /// <summary>The longest prefix comes first.</summary>
    private readonly List<RollbackPlan> _plans = [];

    private ControlPlaneUndo(UndoOptions options) => Options = options;

    /// <summary>The options of the undo. If their prefix was an API server's, it now ends with a slash, so that
    /// <c>/plane-a</c> does not cover <c>/plane-ab/</c>.</summary>
    public UndoOptions Options { get; }

    /// <summary>The control planes that have keys with the prefix.</summary>
    public IReadOnlyList<ControlPlane> Planes { get; private init; } = [];

    /// <param name="live">Reads the present state of the cluster.</param>
    public static async Task<ControlPlaneUndo> FindAsync(UndoOptions options, KeyReader old, KeyReader live)
    {
        IReadOnlyList<ControlPlane> planes = await ControlPlane.OverlappingAsync(old, live, options.Prefix);
        var named = new ControlPlane($"{options.Prefix.ToStringUtf8()}/");
        if (!options.Prefix.IsEmpty && planes.Contains(named))
        {
            options = options with { Prefix = ByteString.CopyFromUtf8(named.Prefix) };
            planes = await ControlPlane.OverlappingAsync(old, live, options.Prefix);
        }

        var undo = new ControlPlaneUndo(options) { Planes = planes };
        foreach (ControlPlane plane in planes)
            undo._plans.Add(await RollbackPlan.BeginAsync(plane, options, old, live));
        return undo;
    }

    /// <returns>The changes that are not those of objects.</returns>
    public async IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> TakeFromAsync(
        IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> changes)
    {
        await foreach ((KeyValue? then, KeyValue? now) in changes)
        {
            if (_plans.Find(each => each.Covers((then ?? now)!)) is { } plan)
                await plan.AddAsync(then, now);
            else
                yield return (then, now);
        }
    }

    public async Task<IReadOnlyList<LostObject>> PlanAsync()
    {
        List<LostObject> objects = [];
        foreach (RollbackPlan plan in _plans)
            objects.AddRange(await plan.CompleteAsync());
        return objects;
    }
}
