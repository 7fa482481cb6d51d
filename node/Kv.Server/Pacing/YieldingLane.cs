using Kv.Files;

namespace Kv.Server.Pacing;

/// <summary>Makes a background lane pause briefly even if its work hurries. Locks are not fair, so a thread that takes
/// the index lock again at once can keep the apply thread waiting for 100 ms.</summary>
/// <param name="pause">Blocks the lane's thread for the given time.</param>
internal sealed class YieldingLane(ILane lane, TimeProvider time, Action<TimeSpan> pause) : ILane
{
    private static readonly TimeSpan WorkMax = TimeSpan.FromMilliseconds(4);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(1);

    private TimeSpan _worked;

    public void Post(Action work) => lane.Post(() =>
    {
        long start = time.GetTimestamp();
        work();
        _worked += time.GetElapsedTime(start);
        if (_worked < WorkMax)
            return;
        _worked = TimeSpan.Zero;
        pause(Pause);
    });
}
