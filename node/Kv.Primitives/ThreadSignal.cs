using System.Runtime.InteropServices;

namespace Kv;

/// <summary>Wakes one thread, with one system call on each side. If the signal is set before the thread waits, the next
/// wait ends at once.
/// <para>The runtime's events wake a thread while they hold two locks, one of them for the whole process. The woken
/// thread often preempts the other, and then sleeps again on such a lock.</para></summary>
public sealed unsafe partial class ThreadSignal
{
    private const int Idle = 0;
    private const int Signalled = 1;
    private const int Awaited = 2;
    private const int WaitPrivate = 128;
    private const int WakePrivate = 129;

    private static readonly nint FutexCall = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 202,
        Architecture.Arm64 => 98,
        var other => throw new PlatformNotSupportedException($"kv-node does not run on {other}."),
    };

    // The kernel knows a futex by its address.
    private readonly int[] _state = GC.AllocateArray<int>(1, pinned: true);

    /// <summary>Thread-safe. Call it outside any lock that the woken thread takes.</summary>
    public void Set()
    {
        if (Interlocked.Exchange(ref _state[0], Signalled) == Awaited)
            _ = Futex(FutexCall, ref _state[0], WakePrivate, value: 1, timeout: null);
    }

    public void Wait()
    {
        while (MustSleep())
            _ = Futex(FutexCall, ref _state[0], WaitPrivate, Awaited, timeout: null);
        Interlocked.Exchange(ref _state[0], Idle);
    }

    public void Wait(TimeSpan timeout)
    {
        long start = TimeProvider.System.GetTimestamp();
        long* time = stackalloc long[2]; // seconds and nanoseconds
        for (TimeSpan left = timeout; left > TimeSpan.Zero && MustSleep();)
        {
            time[0] = left.Ticks / TimeSpan.TicksPerSecond;
            time[1] = left.Ticks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick;
            _ = Futex(FutexCall, ref _state[0], WaitPrivate, Awaited, time);
            left = timeout - TimeProvider.System.GetElapsedTime(start);
        }

        Interlocked.Exchange(ref _state[0], Idle);
    }

    // The kernel also ends a sleep for a signal of the process, or for a late wake-up that was meant for the last one.
    private bool MustSleep() => Interlocked.CompareExchange(ref _state[0], Awaited, Idle) != Signalled;

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint Futex(nint number, ref int word, nint operation, nint value, long* timeout);
}
