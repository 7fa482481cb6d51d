namespace Kv.Server.Corruption;

/// <summary>Decides when a file is read back: a minute after the start, and then once per check time. A pass that
/// fails is repeated after a minute.</summary>
internal sealed class ScrubSchedule(TimeSpan checkTime, TimeProvider time, Action<IOException> onSkipped)
{
    private static readonly TimeSpan RestMax = TimeSpan.FromMinutes(1);

    /// <param name="pass">Returns whether the file is sound.</param>
    /// <param name="mayWait">A check that reads no data, and runs every minute. If it fails, a pass begins.</param>
    public async Task RunAsync(Func<Task<bool>> pass, Func<Task<bool>> mayWait, CancellationToken stop)
    {
        TimeSpan rest = checkTime < RestMax ? checkTime : RestMax;
        (bool isSound, long begunAt) = (false, 0);
        while (true)
        {
            await Task.Delay(rest, time, stop);
            try
            {
                if (isSound && time.GetElapsedTime(begunAt) + rest <= checkTime && await mayWait())
                    continue;
                begunAt = time.GetTimestamp();
                isSound = await pass();
            }
            catch (IOException fault)
            {
                isSound = false;
                onSkipped(fault);
            }
        }
    }
}
