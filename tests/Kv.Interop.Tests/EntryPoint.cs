using Kv.Interop.Tests.Matrix;
using Xunit.MicrosoftTestingPlatform;
using Xunit.Runner.InProc.SystemConsole;

namespace Kv.Interop.Tests;

/// <summary>Runs the tests, or <see cref="MatrixCommand"/>.</summary>
internal static class EntryPoint
{
    public static async Task<int> Main(string[] arguments)
    {
        if (arguments is [MatrixCommand.Name, .. var options])
            return await MatrixCommand.RunAsync(options);

        // "dotnet test" and test explorers pass one of these options.
        return arguments.Contains("--server") || arguments.Contains("--internal-msbuild-node")
            ? await TestPlatformTestFramework.RunAsync(arguments, SelfRegisteredExtensions.AddSelfRegisteredExtensions)
            : await ConsoleRunner.Run(arguments);
    }
}
