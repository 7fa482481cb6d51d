using System.Globalization;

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

    /// <summary>The kernel's count, which includes page faults in the mapped database. 0 if it has none.</summary>
    public static long ReadBytesOfProcess()
    {
        const string Name = "read_bytes:";
        try
        {
            string? line = File.ReadLines("/proc/self/io")
                .FirstOrDefault(each => each.StartsWith(Name, StringComparison.Ordinal));
            return long.TryParse(line?[Name.Length..], CultureInfo.InvariantCulture, out long bytes) ? bytes : 0;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }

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
