using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Xunit.v3;

namespace Kv.Testing;

/// <summary>Reports progress, names the tests that run for too long, and ends the program if one hangs. Each test
/// project has this as an assembly fixture. It is active only if <c>KV_HANG_SECONDS</c> sets the limit, as
/// <c>tests/run.sh</c> does, so it never interrupts a debugger.</summary>
public sealed class HangWatch : INotifyTestCollectionLifecycle, INotifyTestLifecycle, IDisposable
{
    private const int ProgressSeconds = 15;

    private static readonly TimeSpan NoticeInterval = TimeSpan.FromMinutes(4);

    private readonly ConcurrentDictionary<string, Work> _tests = [];
    private readonly ConcurrentDictionary<string, string> _collections = [];
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread? _thread;
    private volatile Work _betweenTests = new("a fixture");
    private int _finished;

    public HangWatch()
    {
        if (Environment.GetEnvironmentVariable("KV_HANG_SECONDS") is not { Length: > 0 } text)
            return;
        TimeSpan limit = uint.TryParse(text, CultureInfo.InvariantCulture, out uint seconds)
            ? TimeSpan.FromSeconds(seconds)
            : throw new FormatException($"KV_HANG_SECONDS must be a number of seconds, not {text}.");

        // A timer would not fire if the tests block all threads of the pool.
        _thread = new Thread(() => Watch(limit)) { IsBackground = true, Name = nameof(HangWatch) };
        _thread.Start();
    }

    public void OnTestCollectionStarting(IXunitTestCollection testCollection) =>
        _collections[testCollection.UniqueID] = testCollection.TestCollectionDisplayName;

    public void OnTestCollectionFinished(IXunitTestCollection testCollection) =>
        _collections.TryRemove(testCollection.UniqueID, out _);

    public void OnTestStarting(IXunitTest test) => _tests[test.UniqueID] = new Work(test.TestDisplayName);

    public void OnTestFinished(IXunitTest test)
    {
        _betweenTests = new Work("a fixture");
        _tests.TryRemove(test.UniqueID, out _);
        Interlocked.Increment(ref _finished);
    }

    public void Dispose()
    {
        _stop.Set();
        _thread?.Join();
        _stop.Dispose();
    }

    private void Watch(TimeSpan limit)
    {
        using var errors = new StreamWriter(Console.OpenStandardError()) { AutoFlush = true };
        for (int second = 1; !_stop.Wait(TimeSpan.FromSeconds(1)); second++)
        {
            if (second % ProgressSeconds == 0)
                errors.WriteLine($"   {Volatile.Read(ref _finished)} test cases finished, {_tests.Count} running");

            // Fixtures send no events. While no test runs, one of them holds up the program.
            ICollection<Work> tests = _tests.Values;
            string where = tests.Count == 0 ? string.Concat(_collections.Values.Select(name => $" [{name}]")) : "";
            foreach (Work work in tests.Count == 0 ? [_betweenTests] : tests)
            {
                TimeSpan age = Stopwatch.GetElapsedTime(work.Start);
                if (age >= limit)
                {
                    errors.WriteLine($"== hung after {age:m\\:ss}: {work.Name}{where}");
                    EndProgram(errors);
                }

                if (age >= NoticeInterval * (work.Notices + 1))
                {
                    errors.WriteLine($"== still running after {age:m\\:ss}: {work.Name}{where}");
                    work.Notices++;
                }
            }
        }
    }

    /// <summary>A thread cannot be stopped from outside, so the whole program ends, with the servers that it started.
    /// </summary>
    private static void EndProgram(StreamWriter errors)
    {
        foreach (string task in Directory.GetDirectories("/proc/self/task"))
        {
            try
            {
                foreach (string child in File.ReadAllText($"{task}/children").Split(' ').Where(id => id.Length > 0))
                {
                    errors.WriteLine($"== ending {File.ReadAllText($"/proc/{child}/cmdline").Replace('\0', ' ')}");
                    Process.GetProcessById(int.Parse(child, CultureInfo.InvariantCulture)).Kill(true);
                }
            }
            catch (Exception ended) when (ended is IOException or ArgumentException or InvalidOperationException)
            {
                // The thread or the child has ended meanwhile.
            }
        }

        errors.WriteLine("== killing the test program. To run the test alone, start the program with -method NAME.");
        Process.GetCurrentProcess().Kill();
    }

    private sealed class Work(string name)
    {
        public string Name { get; } = name;

        public long Start { get; } = Stopwatch.GetTimestamp();

        public int Notices { get; set; }
    }
}
