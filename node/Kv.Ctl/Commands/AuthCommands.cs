using Kv.Ctl.Connections;
using Kv.Ctl.Output;

namespace Kv.Ctl.Commands;

internal static class AuthCommands
{
    public const string Root = "root";

    public static Command Group => new("auth", "Turn authentication on or off")
    {
        Children =
        [
            new("enable", "Turn authentication on; the user root must exist", EnableAsync),
            new("disable", "Turn authentication off", DisableAsync),
            new("status", "Show whether authentication is on", StatusAsync),
        ],
    };

    private static async Task EnableAsync(CommandContext context)
    {
        context.Require(0, "auth enable command does not accept any arguments");
        ClusterClient client = context.Client;
        try
        {
            await client.WriteAsync(Rpc.AuthEnable, new());
        }
        catch (RequestException failure) when (failure.Message == "etcdserver: root user does not have root role")
        {
            await client.WriteAsync(Rpc.RoleAdd, new() { Name = Root });
            await client.WriteAsync(Rpc.UserGrantRole, new() { User = Root, Role = Root });
            await client.WriteAsync(Rpc.AuthEnable, new());
        }

        context.Terminal.WriteLine("Authentication Enabled");
    }

    private static async Task DisableAsync(CommandContext context)
    {
        context.Require(0, "auth disable command does not accept any arguments");
        await context.Client.WriteAsync(Rpc.AuthDisable, new());
        context.Terminal.WriteLine("Authentication Disabled");
    }

    private static async Task StatusAsync(CommandContext context)
    {
        context.Require(0, "auth status command does not accept any arguments");
        var status = await context.Client.ReadAsync(Rpc.AuthStatus, new());
        context.Printer.Print(
            status, $"Authentication Status: {Responses.Show(status.Enabled)}", $"AuthRevision: {status.AuthRevision}");
    }
}
