using Kv.Ctl.Options;
using Kv.Ctl.Output;

namespace Kv.Ctl.Commands;

/// <summary>All commands of etcdctl.</summary>
internal static class CommandTree
{
    public static Command CreateRoot() => new("etcdctl", "A command line client for kv-node and etcd")
    {
        Flags = GlobalFlags.All,
        Children =
        [
            KeyCommands.Get, KeyCommands.Put, KeyCommands.Delete, TxnCommand.Definition, KeyCommands.Compaction,
            WatchCommand.Definition, LeaseCommands.Group, MemberCommands.Group, EndpointCommands.Group,
            .. MaintenanceCommands.All, SnapshotCommand.Group, .. LockCommands.All, AuthCommands.Group,
            UserCommands.Group, RoleCommands.Group, MirrorCommand.Definition, CheckCommands.Group, .. HelpCommands.All,
        ],
    };

    /// <summary>Lists the words that may follow, for shell completion.</summary>
    public static IEnumerable<string> Suggest(string[] words)
    {
        if (words is [.., "-w" or "--write-out" or "--write-out="])
            return Printer.Formats;
        var path = CommandPath.Find(CreateRoot(), words);
        return path.Command.Children.Select(child => child.Name).Concat(path.Flags.Select(flag => $"--{flag.Name}"));
    }
}
