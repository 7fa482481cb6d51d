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
            await client.WriteAsync((member, call) => member.Auth.AuthEnableAsync(new(), call));
        }
        catch (RequestException failure) when (failure.Message == "etcdserver: root user does not have root role")
        {
            await client.WriteAsync((member, call) => member.Auth.RoleAddAsync(new() { Name = Root }, call));
            await client.WriteAsync(
                (member, call) => member.Auth.UserGrantRoleAsync(new() { User = Root, Role = Root }, call));
            await client.WriteAsync((member, call) => member.Auth.AuthEnableAsync(new(), call));
        }

        context.Terminal.WriteLine("Authentication Enabled");
    }

    private static async Task DisableAsync(CommandContext context)
    {
        context.Require(0, "auth disable command does not accept any arguments");
        await context.Client.WriteAsync((member, call) => member.Auth.AuthDisableAsync(new(), call));
        context.Terminal.WriteLine("Authentication Disabled");
    }

    private static async Task StatusAsync(CommandContext context)
    {
        context.Require(0, "auth status command does not accept any arguments");
        var status = await context.Client.ReadAsync((member, call) => member.Auth.AuthStatusAsync(new(), call));
        context.Printer.Print(
            status, $"Authentication Status: {Responses.Show(status.Enabled)}", $"AuthRevision: {status.AuthRevision}");
    }
}
