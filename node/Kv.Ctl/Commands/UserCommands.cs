using Etcdserverpb;
using Kv.Ctl.Connections;
using Kv.Ctl.Parsing;
using static Kv.Ctl.Parsing.CommandException;

namespace Kv.Ctl.Commands;

internal static class UserCommands
{
    private static readonly Flag
        Interactive = new("interactive", FlagKind.Switch, "prompt for the password; false reads it from input", "true"),
        Password = new("new-user-password", FlagKind.Text, "the new user's password"),
        NoPassword = new("no-password", FlagKind.Switch, "create a user who logs in only with a certificate"),
        Detail = new("detail", FlagKind.Switch, "also show the permissions of each role");

    public static Command Group => new("user", "Manage users")
    {
        Children =
        [
            new("add <name>[:password]", "Create a user", AddAsync) { Flags = [Interactive, Password, NoPassword] },
            new("delete <name>", "Delete a user", DeleteAsync),
            new("get <name>", "Show the roles of a user", GetAsync) { Flags = [Detail] },
            new("list", "List the users", ListAsync),
            new("passwd <name>", "Change the password of a user", ChangePasswordAsync) { Flags = [Interactive] },
            new("grant-role <name> <role>", "Give a role to a user", GrantAsync),
            new("revoke-role <name> <role>", "Take a role from a user", RevokeAsync),
        ],
    };

    private static async Task AddAsync(CommandContext context)
    {
        string name = RequireName(context, "add");
        var request = new AuthUserAddRequest { Options = new() { NoPassword = context.Arguments.IsOn(NoPassword) } };
        (request.Name, request.Password) = name.Split(':', 2) switch
        {
            _ when request.Options.NoPassword => (name, ""),
            _ when context.Arguments.Text(Password) is { Length: > 0 } password => (name, password),
            ["", _] => throw BadArguments("empty user name is not allowed"),
            [var user, var password] => (user, password),
            _ => (name, ReadPassword(context, name)),
        };
        var response = await context.Client.WriteAsync(Rpc.UserAdd, request);
        context.Printer.Print(response, $"User {request.Name} created");
    }

    private static async Task DeleteAsync(CommandContext context)
    {
        var request = new AuthUserDeleteRequest { Name = RequireName(context, "delete") };
        var response = await context.Client.WriteAsync(Rpc.UserDelete, request);
        context.Printer.Print(response, $"User {request.Name} deleted");
    }

    private static async Task GetAsync(CommandContext context)
    {
        var request = new AuthUserGetRequest { Name = RequireName(context, "get") };
        var user = await context.Client.ReadAsync(Rpc.UserGet, request);
        if (!context.Arguments.IsOn(Detail))
        {
            context.Printer.Print(user, $"User: {request.Name}", string.Join(' ', user.Roles.Prepend("Roles:")));
            return;
        }

        context.Terminal.WriteLine($"User: {request.Name}");
        foreach (string role in user.Roles)
        {
            context.Terminal.WriteLine();
            await RoleCommands.ShowAsync(context, role);
        }
    }

    private static async Task ListAsync(CommandContext context)
    {
        context.Require(0, "user list command requires no arguments");
        var list = await context.Client.ReadAsync(Rpc.UserList, new());
        context.Printer.Print(list, list.Users);
    }

    private static async Task ChangePasswordAsync(CommandContext context)
    {
        string name = RequireName(context, "passwd");
        var request = new AuthUserChangePasswordRequest { Name = name, Password = ReadPassword(context, name) };
        var response = await context.Client.WriteAsync(Rpc.UserChangePassword, request);
        context.Printer.Print(response, "Password updated");
    }

    private static async Task GrantAsync(CommandContext context)
    {
        string[] words = context.Require(2, "user grant command requires user name and role name as its argument");
        var request = new AuthUserGrantRoleRequest { User = words[0], Role = words[1] };
        var result = await context.Client.WriteAsync(Rpc.UserGrantRole, request);
        context.Printer.Print(result, $"Role {request.Role} is granted to user {request.User}");
    }

    private static async Task RevokeAsync(CommandContext context)
    {
        string[] words = context.Require(2, "user revoke-role requires user name and role name as its argument");
        var request = new AuthUserRevokeRoleRequest { Name = words[0], Role = words[1] };
        var result = await context.Client.WriteAsync(Rpc.UserRevokeRole, request);
        context.Printer.Print(result, $"Role {request.Role} is revoked from user {request.Name}");
    }

    private static string RequireName(CommandContext context, string command) =>
        context.Require(1, $"user {command} command requires user name as its argument")[0];

    private static string ReadPassword(CommandContext context, string name)
    {
        // etcdctl takes only the first word of piped input, and existing scripts log in with that word.
        if (!context.Arguments.IsOn(Interactive))
            return context.Terminal.ReadPassword().TrimStart().Split(' ', '\t')[0];

        string password = context.Terminal.AskPassword($"Password of {name}: ");
        if (password.Length == 0)
            throw BadArguments("empty password");
        return password == context.Terminal.AskPassword($"Type password of {name} again for confirmation: ")
            ? password
            : throw BadArguments("given passwords are different");
    }
}
