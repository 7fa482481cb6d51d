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
/// --rot N                  run <see cref="RotTrial"/> instead: 1 with damage, 0 without
/// </code>
/// The exit code is 1 if any seed failed.</summary>
internal static class RunCommand
{
    private const int TraceLines = 60;

    private static readonly string[] Names =
        ["--seed", "--hours", "--seconds", "--seeds", "--from", "--threads", "--failures", "--trace", "--rot"];

    /// <summary>Whether the arguments are for the simulator rather than the test runner.</summary>
    public static bool IsSimulatorCommand(string[] arguments) =>
        arguments is [var first, ..] && Names.Contains(first) && !arguments.Contains("--server");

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

        Func<int, int, SimulationReport> simulate = options.TryGetValue("--rot", out double rot)
            ? (number, lines) => RotTrial.Run(number, hasDamage: rot > 0, lines)
            : (number, lines) => Simulation.Run(number, lines);
        return options.TryGetValue("--seed", out double seed)
            ? RunOne(() => simulate((int)seed, (int)options.GetValueOrDefault("--trace", TraceLines)))
            : RunMany(options, simulate);
    }

    private static int RunMany(Dictionary<string, double> options, Func<int, int, SimulationReport> simulate)
    {
        double seconds = (options.GetValueOrDefault("--hours") * 3600) + options.GetValueOrDefault("--seconds");
        var run = new SeedRun(
            from: (int)options.GetValueOrDefault("--from", Environment.TickCount & 0x3FFF_FFFF),
            threads: (int)options.GetValueOrDefault("--threads", Environment.ProcessorCount),
            Console.WriteLine)
        {
            Simulate = simulate,
            FailuresMax = (int)options.GetValueOrDefault("--failures", 1),
            TraceLines = (int)options.GetValueOrDefault("--trace", TraceLines),
        };
        run.Run(
            seedsMax: (int)options.GetValueOrDefault("--seeds", int.MaxValue),
            seconds > 0 ? TimeSpan.FromSeconds(seconds) : TimeSpan.MaxValue);
        Console.WriteLine(run.Summary);
        return run.Failures.Count == 0 ? 0 : 1;
    }

    private static int RunOne(Func<SimulationReport> simulate)
    {
        try
        {
            Console.WriteLine(simulate());
            return 0;
        }
        catch (SimulationFailedException failure)
        {
            Console.WriteLine(failure.Message);
            return 1;
        }
    }
}
