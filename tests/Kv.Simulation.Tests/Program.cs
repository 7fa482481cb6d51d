using Xunit.Runner.InProc.SystemConsole;

namespace Kv.Simulation.Tests;

/// <summary>Runs the tests, or runs the simulator directly if given the options of <see cref="RunCommand"/>.</summary>
internal static class Program
{
    public static async Task<int> Main(string[] arguments) =>
        RunCommand.IsSimulatorCommand(arguments) ? RunCommand.Run(arguments) : await ConsoleRunner.Run(arguments);
}
