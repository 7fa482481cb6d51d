using Xunit.MicrosoftTestingPlatform;
using Xunit.Runner.InProc.SystemConsole;

namespace Kv.Simulation.Tests;

/// <summary>Runs the tests, or runs the simulator directly if given the options of <see cref="RunCommand"/>.</summary>
internal static class Program
{
    public static async Task<int> Main(string[] arguments)
    {
        if (RunCommand.IsSimulatorCommand(arguments))
            return RunCommand.Run(arguments);

        // "dotnet test" and test explorers pass one of these options.
        return arguments.Contains("--server") || arguments.Contains("--internal-msbuild-node")
            ? await TestPlatformTestFramework.RunAsync(arguments, SelfRegisteredExtensions.AddSelfRegisteredExtensions)
            : await ConsoleRunner.Run(arguments);
    }
}
