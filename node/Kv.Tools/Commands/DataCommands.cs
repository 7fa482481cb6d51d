using System.CommandLine;
using System.Globalization;
using Kv.Backup;
using Kv.Files;
using Kv.Files.Log;
using Kv.Primitives;
using Kv.Replication;
using Kv.Store;
using Kv.Tools.DataFiles;

namespace Kv.Tools.Commands;

/// <summary>The <c>data</c> commands, which work on a stopped member's files. The containers that prepare a pod's
/// volume use them to turn a copied data directory into a cluster of its own.</summary>
/// <param name="guard">Runs an action and converts its exceptions to an exit code.</param>
internal sealed class DataCommands(
    IDisk disk, TextWriter output, TextWriter error, Func<string, string?> variables, Func<Action, int> guard)
{
    private readonly Option<string> _data = Required("--data-dir", "the node's data directory");

    private readonly Option<string?> _wal = new("--wal-dir")
    {
        Description = "WAL directory, if it is outside the data directory",
    };

    public Command Build() =>
        new("data", "Manages a stopped node's data directory") { Inspect(), Detach(), Accept(), Install(), Rejoin() };

    private Command Rejoin()
    {
        var command = new Command("rejoin", "Makes a member with a lost or older log recover from its peers")
        {
            _data, _wal,
        };
        command.SetAction(parsed => guard(() => Rejoin(FilesOf(parsed))));
        return command;
    }

    private void Rejoin(MemberFiles files)
    {
        UserFile.RequireDatabase(disk, "open", files.PageFile);
        using IFile pages = disk.Open(files.PageFile, FileAccessMode.Read);
        if (!pages.TryLock())
            throw new CommandFailedException($"{files.Root} is in use; stop the member first");
        var marks = new MemberMarks(OwnerKeepingDisk.For(disk, files.Root), files);
        if (marks.ReadDamage() is { IsAhead: true })
        {
            throw new CommandFailedException(
                $"{files.Root} has writes that its cluster lacks. Keep a copy. If the leader has the right data, "
                + "remove the member, and add it with an empty data directory. If this member has it, stop the members "
                + "that have the other data, and run 'kv-node data accept'");
        }

        marks.MarkDamage(new("'data rejoin' has declared the WAL lost", DamageKind.Log));
        error.WriteLine(
            "at its next start, the member waits for a quorum of the others, and fetches their data. To take this "
            + $"back, stop the member and delete {files.DamageMark} and {files.Log}/*{LogFence.Ending}");
        if (!LogReader.Exists(disk, files.Log))
            error.WriteLine($"{files.Log} has no WAL. If the member has one elsewhere, run this again with --wal-dir");
    }

    private Command Install()
    {
        var file = new Argument<string>("file") { Description = "a recent snapshot or database of another member" };
        var command = new Command("install", "Replaces a damaged database with another member's") { file, _data, _wal };
        command.SetAction(parsed => guard(() => Install(FilesOf(parsed), parsed.GetRequiredValue(file))));
        return command;
    }

    private void Install(MemberFiles files, string path)
    {
        UserFile.RequireDatabase(disk, "open", path);
        DatabaseDamage damage = new MemberMarks(disk, files).ReadDamage() ?? new DatabaseDamage("");
        IDisk owned = OwnerKeepingDisk.For(disk, files.Root);
        using DatabaseRepair repair = DatabaseRepair.Begin(owned, files, damage, new LogOptions())
            ?? throw new CommandFailedException($"{files.Log} has no WAL; check --data-dir and --wal-dir");
        if (repair.IsOutvotedAgain)
            throw new CommandFailedException($"cannot keep the old database: move {repair.SetAside} away");
        string kept = disk.FileExists(files.PageFile) ? $"; the old database is now {repair.SetAside}" : "";
        if (!repair.TryInstall(path, out string? finding))
            throw new CommandFailedException($"cannot install {path}: {finding}");
        error.WriteLine($"installed {path}{kept}");
    }

    private Command Accept()
    {
        var path = new Argument<string>("path") { Description = "a data directory, or a database or snapshot file" };
        var log = new Option<bool>("--log-only") { Description = "trust the WAL, and fetch any peer's database" };
        var ids = new Option<string?>("--ids")
        {
            Description = "CLUSTER/MEMBER in hexadecimal, if the WAL has lost them (default: $KV_IDS)",
        };
        var command = new Command("accept", "Takes damaged data as it is, when no better copy exists")
        {
            path, _wal, log, ids,
        };
        command.SetAction(parsed => guard(() =>
        {
            string place = parsed.GetRequiredValue(path);
            string wal = parsed.GetValue(_wal) ?? variables("KV_WAL_DIR") ?? "";
            IDisk owned = OwnerKeepingDisk.For(disk, place);
            error.WriteLine(parsed.GetValue(log)
                ? DamageAcceptance.TrustLog(owned, new MemberFiles(place, wal))
                : DamageAcceptance.Run(owned, place, wal, IdentityOf(parsed.GetValue(ids) ?? variables("KV_IDS"))));
        }));
        return command;
    }

    private Command Inspect()
    {
        var result = new Option<string?>("--result-file") { Description = "file that also receives the result" };
        var command = new Command("inspect", "Prints the IDs, last entry and membership of a stopped node as JSON")
        {
            _data, _wal, result,
        };
        command.SetAction(parsed => guard(() =>
        {
            string report = DirectoryReport.Read(disk, FilesOf(parsed));
            output.Write(report);
            if (parsed.GetValue(result) is { Length: > 0 } path)
                UserFile.WriteText(path, report);
        }));
        return command;
    }

    private Command Detach()
    {
        Option<string> name = Required("--name", "name of the new cluster's member");
        Option<string> urls = Required(
            "--initial-advertise-peer-urls", "comma-separated URLs at which other members reach this member");
        Option<string> token = Required(
            "--initial-cluster-token", "token that distinguishes the new cluster from the original");
        var command = new Command("detach", "Turns a copy of a data directory into a new cluster of one member")
        {
            _data, _wal, name, urls, token,
        };
        command.SetAction(parsed => guard(() => Detach(
            FilesOf(parsed),
            MemberOf(parsed.GetRequiredValue(name), parsed.GetRequiredValue(urls), parsed.GetRequiredValue(token)),
            OperatorSteps.IsDetach(parsed.GetRequiredValue(token)))));
        return command;
    }

    private void Detach(MemberFiles files, ClusterMember self, bool isRepeatable)
    {
        // The database file's lock is released between the steps, so a second detach needs a lock of its own.
        using IFile? directory = disk.DirectoryExists(files.Root) ? disk.Open(files.Root, FileAccessMode.Read) : null;
        if (directory?.TryLock() == false)
            throw new CommandFailedException($"{files.Root} is in use by another process");

        var detach = new DirectoryDetach(OwnerKeepingDisk.For(disk, files.Root), files, self)
        {
            MinRevision = RestoredRevision.ReadMin(variables),
            MinAuthRevision = RestoredAuthRevision.ReadMin(variables),
            Root = RootLogin.Read(variables),
        };
        string cluster = MemberIds.ToText(detach.ClusterId);
        bool isDone = detach.Run();
        if (!isDone && !isRepeatable)
        {
            throw new CommandFailedException(
                $"{files.Root} already belongs to cluster {cluster}, so nothing was detached. If it is a copy of that "
                + "cluster's member, use a new --initial-cluster-token");
        }

        error.WriteLine(isDone
            ? $"detached {files.Root}: it is now member {MemberIds.ToText(self.Id)} of cluster {cluster}"
            : $"{files.Root} already belongs to cluster {cluster}: nothing to detach");
    }

    private MemberFiles FilesOf(ParseResult parsed) => parsed.GetRequiredValue(_data) is { Length: > 0 } directory
        ? new MemberFiles(directory, parsed.GetValue(_wal) ?? "")
        : throw new CommandFailedException("--data-dir must not be empty");

    private static LogMetadata? IdentityOf(string? ids) => string.IsNullOrEmpty(ids) ? null
        : ids.Split('/') is [var first, var second]
            && ulong.TryParse(first, NumberStyles.AllowHexSpecifier, null, out ulong cluster)
            && ulong.TryParse(second, NumberStyles.AllowHexSpecifier, null, out ulong member)
            ? new LogMetadata(member, cluster)
            : throw new CommandFailedException("--ids must be CLUSTER/MEMBER, both in hexadecimal");

    private static ClusterMember MemberOf(string name, string urls, string token)
    {
        string members = string.Join(',', urls.Split(',').Select(url => $"{name}={url}"));
        return MemberIdentity.ToMembers(RestoreOptions.ReadMembers(members, name, urls), token)[0];
    }

    private static Option<string> Required(string name, string description) =>
        new(name) { Description = description, Required = true };
}
