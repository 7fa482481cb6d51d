using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Rules;

namespace Kv.Operator.Tests.Planning;

/// <summary>A model of the reconcile loop: observe (sometimes stale state), plan, observe again, save the intent, act.
/// It may crash between any two steps, or get an error for an action that succeeded.</summary>
public sealed class SimulatedOperator(SimulatedCluster world, Random random)
{
    private const int HistoryMax = 60;

    private readonly Queue<string> _history = new();
    private ObservedCluster? _earlier;
    private ClusterAction? _last;
    private bool _isReliable;

    public string History => string.Join('\n', _history);

    public void FailsNoMore() => _isReliable = true;

    public ClusterAction Step()
    {
        bool isStale = !_isReliable && random.Next(4) == 0;
        ObservedCluster observed = Look(isStale);
        ClusterAction action = ClusterPlan.Explain(world.Desired, observed).Action;
        if (!action.IsPassive && isStale)
        {
            // Act only on fresh state.
            observed = Look(isStale: false);
            action = ClusterPlan.Explain(world.Desired, observed).Action;
        }

        Remember(action);
        if (action.IsPassive || Dies())
            return action;
        world.Record = action.RecordIntent(world.Record, world.Now);
        if (Dies())
            return action;
        try
        {
            world.Execute(action);
        }
        catch (UnsafeActionException exception)
        {
            Assert.Fail($"{exception.Message}\n{History}");
        }

        if (!Dies())
            world.Record = action.RecordResult(world.Record, world.Now);
        return action;
    }

    private ObservedCluster Look(bool isStale)
    {
        ObservedCluster observed = world.Look(isStale, _earlier);
        _earlier = observed;
        world.Record = RecordTimers.Refresh(world.Desired, observed);
        return observed with { Record = world.Record };
    }

    private bool Dies() => !_isReliable && random.Next(10) == 0;

    private void Remember(ClusterAction action)
    {
        if (action == _last)
            return;
        _last = action;
        _history.Enqueue($"{world.Now:HH:mm:ss} {action}");
        if (_history.Count > HistoryMax)
            _history.Dequeue();
    }
}
