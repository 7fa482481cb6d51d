using System.Globalization;
using System.Runtime.InteropServices;

namespace Kv.Primitives;

/// <summary>Lowers thread priority on Linux, where Thread.Priority has no effect. Each Linux thread has its own nice
/// value, which it can raise without privileges.</summary>
public static partial class ThreadPriorities
{
    private const int Process = 0; // PRIO_PROCESS; on Linux it applies to one thread
    private const int Self = 0;

    // The usual value for background work. The thread gets idle CPU time, or about a tenth under contention.
    private const int Niceness = 10;

    private const int ThreadClock = 3; // CLOCK_THREAD_CPUTIME_ID

    // SystemCallFilter=~@resources kills a process for this call.
    private static readonly Lazy<bool> MaySetPriority = new(static () => !UnitLimits.MayKillForCalls());

    /// <summary>The processor time of the calling thread so far; zero if the system does not tell.</summary>
    public static TimeSpan CpuTime => GetTime(ThreadClock, out TimeSpec time) == 0
        ? TimeSpan.FromSeconds(time.Seconds, microseconds: time.Nanoseconds / 1000)
        : TimeSpan.Zero;

    /// <summary>Lowers the priority of the calling thread and of any threads it starts later. Failure is ignored.
    /// </summary>
    public static void LowerPriority() => Lower(Self);

    /// <summary>Also lowers the threads that exist already, such as the runtime's own.</summary>
    public static void LowerProcessPriority()
    {
        const string Threads = "/proc/self/task";
        LowerPriority();
        foreach (string thread in Directory.Exists(Threads) ? Directory.GetDirectories(Threads) : [])
            Lower(uint.Parse(Path.GetFileName(thread), CultureInfo.InvariantCulture));
    }

    private static void Lower(uint thread)
    {
        if (MaySetPriority.Value)
            _ = SetPriority(Process, thread, Niceness);
    }

    [LibraryImport("libc", EntryPoint = "setpriority")]
    private static partial int SetPriority(int which, uint who, int niceness);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, out TimeSpec time);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
