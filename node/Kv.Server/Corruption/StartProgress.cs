namespace Kv.Server.Corruption;

/// <summary>The phase and progress of a member's start, including any repair. Thread-safe.</summary>
/// <param name="readBytes">How much the process has read from disks.</param>
internal sealed class StartProgress(TimeProvider time, Func<long> readBytes)
{
    // Work on cached files shows no bytes, so it gets as long as the operator's startup probe allows.
    private static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(15);

    // After a long start, the member still needs time to find the leader.
    private static readonly TimeSpan JoinTime = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private StartPhase _phase;
    private long _bytes;
    private long _readBefore = readBytes();
    private long _advancedAt = time.GetTimestamp();

    public void Enter(StartPhase phase)
    {
        lock (_lock)
            (_phase, _bytes, _readBefore, _advancedAt) = (phase, 0, readBytes(), time.GetTimestamp());
    }

    public void OnFetched(long totalBytes)
    {
        lock (_lock)
            (_phase, _bytes, _advancedAt) = (StartPhase.Fetching, totalBytes, time.GetTimestamp());
    }

    public StartStatus Read()
    {
        lock (_lock)
        {
            long read = _phase is StartPhase.Opening or StartPhase.Verifying ? readBytes() - _readBefore : 0;
            if (read > _bytes)
                (_bytes, _advancedAt) = (read, time.GetTimestamp());
            bool isRecent = time.GetElapsedTime(_advancedAt) < (_phase == StartPhase.Started ? JoinTime : IdleMax);
            return new StartStatus(_phase, _bytes, isRecent && _phase != StartPhase.Waiting);
        }
    }
}
