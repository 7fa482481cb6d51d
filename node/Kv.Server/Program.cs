using Kv.Client;
using Kv.Ctl;
using Kv.Files;
using Kv.Primitives;
using Kv.Server.Crypto;
using Kv.Server.Heap;
using Kv.Server.Http;
using Kv.Server.Proxy;
using Kv.Server.Startup;
using Kv.Tools;
using Kv.Tools.Commands;

namespace Kv.Server;

/// <summary>The entry point: selects the server or one of the tools that share its binary.</summary>
internal static class Program
{
    private static async Task<int> Main(string[] commandLine)
    {
        ProxyVariables.Install();
        (string program, string[] arguments) = InvokedName.Resolve(ProcessInput.Arguments(commandLine));
        if (program == InvokedName.Etcdctl)
        {
            return await FipsMode.ExplainFailureAsync(
                () => Etcdctl.RunAsync(arguments, new CertificateReader(), NodeCommands.Run));
        }

        if (program == InvokedName.Etcdutl || NodeCommands.IsCommand(arguments))
        {
            var commands = new NodeCommands(new RealDisk(), Console.Out, Console.Error) { ProgramName = program };
            return await FipsMode.ExplainFailureAsync(() => Task.FromResult(commands.Run(arguments)));
        }

        if (arguments is ["probe", string url])
            return await FipsMode.ExplainFailureAsync(() => HealthProbe.RunAsync(url, Console.Out, Console.Error));
        if (arguments is ["probe"])
        {
            return await FipsMode.ExplainFailureAsync(
                () => HealthSocket.ProbeAsync(HealthSocket.OfThisContainer(), Console.Out, Console.Error));
        }

        if (ProxyCommands.IsCommand(arguments))
            return await ProxyCommands.RunAsync(arguments);

        HeapLimit.Start();
        return await ServerMain.RunAsync(program, arguments);
    }
}
