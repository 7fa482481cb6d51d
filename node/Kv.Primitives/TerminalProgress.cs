using System.Diagnostics;

namespace Kv.Primitives;

/// <summary>Shows a person that a long command advances. Scripts and logs get none of these lines.</summary>
public static class TerminalProgress
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>Writes to the standard error until the result is disposed. Null if that is no terminal.</summary>
    public static IDisposable? Show(Func<string> describe)
    {
        if (Console.IsErrorRedirected)
            return null;
        var running = Stopwatch.StartNew();
        return TimeProvider.System.CreateTimer(_ => Report(), state: null, Interval, Interval);

        void Report()
        {
            var elapsed = TimeSpan.FromSeconds(Math.Round(running.Elapsed.TotalSeconds));
            try
            {
                Console.Error.WriteLine($"progress after {GoDuration.Format(elapsed)}: {describe()}");
            }
            catch (IOException)
            {
                // The terminal has gone, and the command goes on.
            }
        }
    }
}
