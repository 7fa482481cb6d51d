using Kv.Ctl.Options;
using Kv.Ctl.Parsing;
using static Kv.Ctl.Parsing.FlagKind;

namespace Kv.Ctl.Commands;

/// <summary><c>snapshot status</c> and <c>snapshot restore</c>, which etcdctl had up to 3.5. Backup scripts still call
/// them, so they are passed on to etcdutl.</summary>
internal static class SnapshotFileCommands
{
    private static readonly Flag[] RestoreFlags =
    [
        new("data-dir", Text, "directory to create; NAME.etcd if empty"),
        new("wal-dir", Text, "WAL directory, if it is outside the data directory"),
        new("name", Text, "name of this member", "default"),
        new("initial-cluster", Text, "comma-separated NAME=PEER-URL pairs", "default=http://localhost:2380"),
        new("initial-cluster-token", Text, "token that distinguishes this cluster from others", "etcd-cluster"),
        new("initial-advertise-peer-urls", Text, "comma-separated peer URLs of this member", "http://localhost:2380"),
        new("skip-hash-check", Switch, "skip checksum verification; required for a copied database file"),
        new("bump-revision", Number, "number to add to the snapshot's revision (requires --mark-compacted)"),
        new("mark-compacted", Switch, "mark all revisions before the new one as compacted"),
    ];

    public static IReadOnlyList<Command> All =>
    [
        new("status <filename>", "Show the hash, revision and size of a snapshot", context =>
            PassOn(context, "status", [GlobalFlags.Format])),
        new("restore <filename>", "Create a data directory from a snapshot", context =>
            PassOn(context, "restore", RestoreFlags))
        {
            Flags = RestoreFlags,
        },
    ];

    private static Task PassOn(CommandContext context, string name, Flag[] flags)
    {
        string file = context.Require(1, $"snapshot {name} requires exactly one argument")[0];
        Arguments given = context.Arguments;
        string[] arguments =
        [
            "snapshot", name, .. flags.Where(given.Has).Select(flag => $"--{flag.Name}={given.Text(flag)}"), "--", file,
        ];
        return PassOn(context, arguments);
    }

    /// <summary>Runs a command line of etcdutl.</summary>
    public static Task PassOn(CommandContext context, string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var code = (ExitCode)context.Terminal.Offline(arguments, output, error);
        context.Terminal.Write(output.ToString());
        if (error.ToString() is { Length: > 0 } lines)
            context.Terminal.WriteErrorLine(lines.TrimEnd('\n'));
        return code == ExitCode.Success ? Task.CompletedTask : throw new CommandException(code);
    }
}
