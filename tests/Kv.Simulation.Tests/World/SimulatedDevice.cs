using Kv.Files;

namespace Kv.Simulation.Tests.World;

/// <summary>The time that the syncs of one file take. The member sees each as a call in progress, as on a real disk.
/// </summary>
/// <param name="delay">The current extra time for each sync. A sync in progress follows its changes.</param>
internal sealed class SimulatedDevice(Process process, RandomLatency latency, DiskCalls calls, Func<TimeSpan> delay)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);

    /// <summary>Runs the work when a sync that starts now completes.</summary>
    public void Sync(Action work)
    {
        DiskCall call = calls.Begin(DiskCalls.Sync);
        TimeSpan waited = TimeSpan.Zero;
        process.After(latency.Draw(), TryComplete);

        void TryComplete()
        {
            if (waited < delay())
            {
                waited += Look;
                process.After(Look, TryComplete);
                return;
            }

            call.Dispose();
            work();
        }
    }
}
