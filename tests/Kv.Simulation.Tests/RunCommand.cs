using System.Globalization;
using Kv.Simulation.Tests.World;

namespace Kv.Simulation.Tests;

/// <summary>The simulator's command line:
/// <code>
/// --seed N                 run one seed, and print the end of its trace if it fails
/// --hours H, --seconds S   stop after this time
/// --seeds N                stop after N seeds, if that comes first
/// --from N                 first seed; default: random
/// --threads N              parallel runs; default: one per processor
/// --failures N             stop after N failed seeds; default: 1
/// --trace N                trace lines to print for a failed seed
/// </code>
/// The exit code is 1 if any seed failed.</summary>
internal static class RunCommand
{
    private const int TraceLines = 60;

    private static readonly string[] Names =
        ["--seed", "--hours", "--seconds", "--seeds", "--from", "--threads", "--failures", "--trace"];

    /// <summary>Whether the arguments are for the simulator rather than the test runner.</summary>
    public static bool IsSimulatorCommand(string[] arguments) => arguments is [var first, ..] && Names.Contains(first);

    public static int Run(string[] arguments)
    {
        var options = new Dictionary<string, double>(StringComparer.Ordinal);
        for (int index = 0; index < arguments.Length; index += 2)
        {
            string name = arguments[index];
            string text = index + 1 < arguments.Length ? arguments[index + 1] : "";
            if (!Names.Contains(name) || !double.TryParse(text, CultureInfo.InvariantCulture, out double number))
            {
                Console.Error.WriteLine($"not an option with a number: {name}; there are {string.Join(' ', Names)}");
                return 2;
            }

            options[name] = number;
        }

        return options.TryGetValue("--seed", out double seed)
            ? RunOne((int)seed, (int)options.GetValueOrDefault("--trace", TraceLines))
            : RunMany(options);
    }

    private static int RunMany(Dictionary<string, double> options)
    {
        double seconds = (options.GetValueOrDefault("--hours") * 3600) + options.GetValueOrDefault("--seconds");
        var run = new SeedRun(
            from: (int)options.GetValueOrDefault("--from", Environment.TickCount & 0x3FFF_FFFF),
            threads: (int)options.GetValueOrDefault("--threads", Environment.ProcessorCount),
            Console.WriteLine)
        {
            FailuresMax = (int)options.GetValueOrDefault("--failures", 1),
            TraceLines = (int)options.GetValueOrDefault("--trace", TraceLines),
        };
        run.Run(
            seedsMax: (int)options.GetValueOrDefault("--seeds", int.MaxValue),
            seconds > 0 ? TimeSpan.FromSeconds(seconds) : TimeSpan.MaxValue);
        Console.WriteLine(run.Summary);
        return run.Failures.Count == 0 ? 0 : 1;
    }

    private static int RunOne(int seed, int traceLines)
    {
        try
        {
            Console.WriteLine(Simulation.Run(seed, traceLines));
            return 0;
        }
        catch (SimulationFailedException failure)
        {
            Console.WriteLine(failure.Message);
            return 1;
        }
    }
}
