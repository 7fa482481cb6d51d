using Authpb;
using Etcdserverpb;
using Kv.Ctl.Connections;
using Kv.Ctl.Parsing;
using static Kv.Ctl.Parsing.CommandException;
using Access = Authpb.Permission.Types.Type;

namespace Kv.Ctl.Commands;

internal static class RoleCommands
{
    public static Command Group => new("role", "Manage roles")
    {
        Children =
        [
            new("add <role>", "Create a role", AddAsync),
            new("delete <role>", "Delete a role", DeleteAsync),
            new("get <role>", "Show a role's permissions", context => ShowAsync(context, RequireName(context, "get"))),
            new("list", "List the roles", ListAsync),
            new("grant-permission <role> <read|write|readwrite> <key> [range_end]", "Allow access to keys", GrantAsync)
            {
                Flags = [KeySpan.Prefix, KeySpan.FromKey],
            },
            new("revoke-permission <role> <key> [range_end]", "Withdraw access to keys", RevokeAsync)
            {
                Flags = [KeySpan.Prefix, KeySpan.FromKey],
            },
        ],
    };

    public static async Task ShowAsync(CommandContext context, string name)
    {
        var request = new AuthRoleGetRequest { Role = name };
        var role = await context.Client.ReadAsync(Rpc.RoleGet, request);
        IEnumerable<Permission> all = name == AuthCommands.Root && role.Perm.Count == 0
            ? [new Permission { PermType = Access.Readwrite, RangeEnd = KeySpan.Unbounded }]
            : role.Perm;
        var readable = all.Where(each => each.PermType != Access.Write).Select(Describe);
        var writable = all.Where(each => each.PermType != Access.Read).Select(Describe);
        context.Printer.Print(role, [$"Role {name}", "KV Read:", .. readable, "KV Write:", .. writable]);
    }

    private static async Task AddAsync(CommandContext context)
    {
        var request = new AuthRoleAddRequest { Name = RequireName(context, "add") };
        var response = await context.Client.WriteAsync(Rpc.RoleAdd, request);
        context.Printer.Print(response, $"Role {request.Name} created");
    }

    private static async Task DeleteAsync(CommandContext context)
    {
        var request = new AuthRoleDeleteRequest { Role = RequireName(context, "delete") };
        var response = await context.Client.WriteAsync(Rpc.RoleDelete, request);
        context.Printer.Print(response, $"Role {request.Role} deleted");
    }

    private static async Task ListAsync(CommandContext context)
    {
        context.Require(0, "role list command requires no arguments");
        var list = await context.Client.ReadAsync(Rpc.RoleList, new());
        context.Printer.Print(list, list.Roles);
    }

    private static async Task GrantAsync(CommandContext context)
    {
        if (context.Arguments.Words is not [string role, string type, .. { Length: > 0 } keys])
        {
            throw BadArguments(
                "role grant command requires role name, permission type, and key [endkey] as its argument");
        }

        Access access = type.ToUpperInvariant() switch
        {
            "READ" => Access.Read,
            "WRITE" => Access.Write,
            "READWRITE" => Access.Readwrite,
            _ => throw BadArguments($"invalid permission type: {type}"),
        };
        KeySpan span = ParseSpan(keys, context.Arguments);
        var permission = new Permission { PermType = access, Key = span.Key, RangeEnd = span.End };
        var response = await context.Client.WriteAsync(
            Rpc.RoleGrantPermission, new() { Name = role, Perm = permission });
        context.Printer.Print(response, $"Role {role} updated");
    }

    private static async Task RevokeAsync(CommandContext context)
    {
        if (context.Arguments.Words is not [string role, .. { Length: > 0 } keys])
            throw BadArguments("role revoke-permission command requires role name and key [endkey] as its argument");
        KeySpan span = ParseSpan(keys, context.Arguments);
        var response = await context.Client.WriteAsync(
            Rpc.RoleRevokePermission, new() { Role = role, Key = span.Key, RangeEnd = span.End });
        string subject = span.End.IsEmpty ? $"key {keys[0]}" : $"range {Interval(keys[0], span.End.ToText())}";
        context.Printer.Print(response, $"Permission of {subject} is revoked from role {role}");
    }

    private static KeySpan ParseSpan(string[] keys, Arguments flags)
    {
        Flag[] given = Array.FindAll([KeySpan.Prefix, KeySpan.FromKey], flags.IsOn);
        if (given.Length > 0 && keys.Length > 1)
            throw BadArguments($"unexpected endkey argument with --{given[0].Name} flag");
        if (given.Length > 1)
            throw BadArguments("--from-key and --prefix flags are mutually exclusive");

        // The server rejects an empty key; the zero byte is the first valid one.
        var span = KeySpan.Of(keys, flags);
        return span.Key.IsEmpty ? span with { Key = KeySpan.Unbounded } : span;
    }

    private static string Describe(Permission permission)
    {
        (string key, string end) = (permission.Key.ToText(), permission.RangeEnd.ToText());
        bool isPrefix = key.Length > 0 && KeySpan.OfPrefix(permission.Key).End == permission.RangeEnd;
        return $"\t{(end.Length == 0 ? key : Interval(key, end))}{(isPrefix ? $" (prefix {key})" : "")}";
    }

    private static string Interval(string key, string end) => end == "\0" ? $"[{key}, <open ended>" : $"[{key}, {end})";

    private static string RequireName(CommandContext context, string command) =>
        context.Require(1, $"role {command} command requires role name as its argument")[0];
}
