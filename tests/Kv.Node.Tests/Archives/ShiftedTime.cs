namespace Kv.Node.Tests.Archives;

/// <summary>A machine whose clock can be wrong. Its stopwatch and its timers are right.</summary>
internal sealed class ShiftedTime(TimeProvider truth) : TimeProvider
{
    public TimeSpan Shift { get; set; }

    public override long TimestampFrequency => truth.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => truth.GetUtcNow() + Shift;

    public override long GetTimestamp() => truth.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        truth.CreateTimer(callback, state, dueTime, period);
}
