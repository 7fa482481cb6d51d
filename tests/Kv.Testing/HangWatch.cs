using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Xunit.v3;

namespace Kv.Testing;

/// <summary>Names the tests that run for too long, and ends the program if one hangs. Each test project has this as an
/// assembly fixture. It is active only if <c>KV_HANG_SECONDS</c> sets the limit, as <c>tests/run.sh</c> does, so it
/// never interrupts a debugger.</summary>
public sealed class HangWatch : INotifyTestClassLifecycle, INotifyTestLifecycle, IDisposable
{
    private static readonly TimeSpan NoticeInterval = TimeSpan.FromMinutes(4);

    private static readonly TimeSpan? Limit = Environment.GetEnvironmentVariable("KV_HANG_SECONDS") is { } seconds
        ? TimeSpan.FromSeconds(double.Parse(seconds, CultureInfo.InvariantCulture))
        : null;

    // The tests of a class run one at a time. Before, between and after them, its fixtures run.
    private readonly ConcurrentDictionary<string, Work> _byClass = [];
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread? _thread;

    public HangWatch()
    {
        if (Limit is not { } limit)
            return;

        // A timer would not fire if the tests block all threads of the pool.
        _thread = new Thread(() => Watch(limit)) { IsBackground = true, Name = nameof(HangWatch) };
        _thread.Start();
    }

    public void OnTestClassStarting(IXunitTestClass testClass) =>
        _byClass[testClass.UniqueID] = new Work($"a fixture of {testClass.TestClassName}");

    public void OnTestStarting(IXunitTest test) =>
        _byClass[test.TestCase.TestClass.UniqueID] = new Work(test.TestDisplayName);

    public void OnTestFinished(IXunitTest test) => OnTestClassStarting(test.TestCase.TestClass);

    public void OnTestClassFinished(IXunitTestClass testClass) => _byClass.TryRemove(testClass.UniqueID, out _);

    public void Dispose()
    {
        _stop.Set();
        _thread?.Join();
        _stop.Dispose();
    }

    private void Watch(TimeSpan limit)
    {
        using var errors = new StreamWriter(Console.OpenStandardError()) { AutoFlush = true };
        while (!_stop.Wait(TimeSpan.FromSeconds(1)))
        {
            foreach (Work work in _byClass.Values)
            {
                TimeSpan age = Stopwatch.GetElapsedTime(work.Start);
                if (age >= limit)
                {
                    errors.WriteLine($"== hung after {age:m\\:ss}: {work.Name}");
                    EndProgram();
                }

                if (age >= NoticeInterval * (work.Notices + 1))
                {
                    errors.WriteLine($"== still running after {age:m\\:ss}: {work.Name}");
                    work.Notices++;
                }
            }
        }
    }

    /// <summary>A thread cannot be stopped from outside, so the whole program ends, with the servers that it started.
    /// </summary>
    private static void EndProgram()
    {
        foreach (string task in Directory.GetDirectories("/proc/self/task"))
        {
            try
            {
                foreach (string child in File.ReadAllText($"{task}/children").Split(' ').Where(id => id.Length > 0))
                    Process.GetProcessById(int.Parse(child, CultureInfo.InvariantCulture)).Kill(true);
            }
            catch (Exception ended) when (ended is IOException or ArgumentException or InvalidOperationException)
            {
                // The thread or the child has ended meanwhile.
            }
        }

        Process.GetCurrentProcess().Kill();
    }

    private sealed class Work(string name)
    {
        public string Name { get; } = name;

        public long Start { get; } = Stopwatch.GetTimestamp();

        public int Notices { get; set; }
    }
}
