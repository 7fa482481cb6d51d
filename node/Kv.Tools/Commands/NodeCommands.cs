using System.CommandLine;
using System.Diagnostics;
using Kv.Backup;
using Kv.Client;
using Kv.Ctl.Formats;
using Kv.Ctl.Parsing;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Replication;
using Kv.Tools.DataFiles;

namespace Kv.Tools.Commands;

/// <summary>The CLI commands that work on a stopped node's files or take snapshots of running nodes. Names, options and
/// output match <c>etcdutl</c>, so existing scripts keep working.</summary>
public sealed class NodeCommands
{
    private const int ExitOk = 0;
    private const int ExitError = 1;
    private const int ExitBadFormat = 4;
    private const int ExitBadArguments = 128;

    private static readonly TimeSpan LockRetryDelay = TimeSpan.FromMilliseconds(50);
    private static readonly string[] Names =
        ["snapshot", "archive", "hashkv", "defrag", "check", "copy", "data", "migrate"];

    private static readonly Dictionary<string, OutputFormat> Formats = new(StringComparer.Ordinal)
    {
        ["simple"] = OutputFormat.Simple,
        ["json"] = OutputFormat.Json,
        ["fields"] = OutputFormat.Fields,
        ["table"] = OutputFormat.Table,
    };

    private readonly IDisk _disk;
    private readonly TextWriter _output;
    private readonly TextWriter _error;

    private readonly Option<string> _format = new("--write-out", "-w")
    {
        Description = "set the output format (fields, json, simple, table)",
        DefaultValueFactory = _ => "simple",
        Recursive = true,
    };

    private readonly Option<string> _timeout = new("--timeout")
    {
        Description = "how long defrag and migrate wait for the lock on the database file; 0 waits forever",
        DefaultValueFactory = _ => "10s",
        Recursive = true,
    };

    public NodeCommands(IDisk disk, TextWriter output, TextWriter error)
    {
        _disk = disk;
        _output = output;
        _error = error;
    }

    /// <summary>The name by which errors refer to the program.</summary>
    public string ProgramName { get; init; } = InvokedName.Etcdutl;

    /// <summary>Set only in kv-backup.</summary>
    public IBackupFormats? BackupFormats { get; init; }

    /// <summary>Set only in kv-backup, so that the server's binary does not contain these commands.</summary>
    public ArchiveCommandFactory? ArchiveCommands { get; init; }

    /// <summary>Returns the variables that a restore of a snapshot and a detach read.</summary>
    public Func<string, string?> Variables { get; init; } = Environment.GetEnvironmentVariable;

    /// <summary>Whether <c>snapshot take</c> lowers the CPU priority of the whole process. That cannot be undone, so
    /// turn it off in a process that has other work.</summary>
    public bool SnapshotLowersPriority { get; init; } = true;

    /// <summary>Whether the arguments start with a command name. Otherwise they are server flags.</summary>
    public static bool IsCommand(IReadOnlyList<string> arguments) =>
        arguments.Count > 0 && Names.Contains(arguments[0]);

    /// <summary>Runs a command on the real disk and returns its exit code.</summary>
    public static int Run(IReadOnlyList<string> arguments, TextWriter output, TextWriter error) =>
        new NodeCommands(new RealDisk(), output, error).Run(arguments);

    /// <summary>Runs the command and returns its exit code.</summary>
    public int Run(IReadOnlyList<string> arguments)
    {
        if (ArchiveCommands is null && arguments is (["archive", ..] or ["help", "archive", ..]))
            return Do(() => BackupProgram.ReplaceProcess(arguments, "the archive"));
        var root = new RootCommand("Manages snapshots and the data files of a stopped node.")
        {
            Snapshot(), HashKv(), Defrag(), Check(), Copy(),
            new DataCommands(_disk, _output, _error, Variables, Do).Build(),
            Archive(), Migrate(), Version(), CompletionScript(),
        };
        root.Options.Add(_format);
        root.Options.Add(_timeout);
        if (arguments is [Completion.Request, ..])
        {
            foreach (var item in root.Parse([.. arguments.Skip(1), ""], GoCommandLine.Literal).GetCompletions())
                _output.WriteLine(item.Label);
            return ExitOk;
        }

        IEnumerable<string> words = arguments is ["help", ..] ? [.. arguments.Skip(1), "--help"] : arguments;
        ParseResult? parsed = GoCommandLine.Parse(root, ProgramName, words, _error);
        var configuration = new InvocationConfiguration
        {
            Output = _output,
            Error = _error,
            EnableDefaultExceptionHandler = false,
        };
        if (parsed?.CommandResult.Command is ServiceCommand)
            configuration.ProcessTerminationTimeout = ServiceCommand.StopLimit;
        try
        {
            return parsed?.Invoke(configuration) ?? ExitError;
        }
        catch (BackupProgramNeededException needed)
        {
            return Do(() => BackupProgram.ReplaceProcess(arguments, needed.Message));
        }
        catch (OperationCanceledException)
        {
            return Tell(new CommandFailedException("the command was interrupted"));
        }
        catch (Exception unexpected) when (unexpected is not OutOfMemoryException && !FipsMode.IsCause())
        {
            _error.WriteLine($"Unhandled exception: {unexpected}");
            return ExitError;
        }
    }

    private Command Snapshot()
    {
        var file = new Argument<string>("filename") { Description = "path of the snapshot file" };
        var status = new Command("status", "Gets backend snapshot status of a given file") { file };
        status.SetAction(parsed =>
            Answer(parsed, () => SnapshotStatus.Read(_disk, parsed.GetRequiredValue(file)).ToTable()));
        var restore =
            new RestoreCommand(_disk, DiskSpaceCheck.FreeBytesAt, _error, BackupFormats, new MemberOptions(Variables));
        var job = new JobCommand(_output, _error);
        var files = new SnapshotCommands(job, BackupFormats, SnapshotLowersPriority);
        var folders = new CatalogCommands(job, BackupFormats);
        return new Command("snapshot", "Manages etcd node snapshots")
        {
            status, restore.Build(DoAsync), files.Take(), files.Copy(), files.Verify(), files.Delete(),
            folders.Latest(), folders.Check(), folders.List((parsed, table) => Answer(parsed, () => table)),
        };
    }

    private Command Archive()
    {
        var command = new Command("archive", "Archives a cluster's log, and restores any moment of it");
        foreach (Command each in ArchiveCommands?.Invoke(
            _disk, BackupFormats, _output, _error, (parsed, table) => Answer(parsed, () => table)) ?? [])
        {
            command.Subcommands.Add(each);
        }

        return command;
    }

    /// <summary>A member's pod runs this before an irreversible change to its data.</summary>
    private Command Copy()
    {
        var directory = DataDirectory();
        var target = new Option<string>("--to") { Description = "directory to create for the copy", Required = true };
        var moves = new Option<bool>("--move") { Description = "delete the original once the copy is complete" };
        var command = new Command("copy", "Copies the data directory of a stopped node")
        {
            directory, target, moves,
        };
        command.SetAction(parsed => Do(() =>
        {
            (string from, string to) = (parsed.GetRequiredValue(directory), parsed.GetRequiredValue(target));
            bool isRepeatable = OperatorSteps.IsCopy(to);
            using IFile? stopped = isRepeatable ? null : new DetachFiles(_disk, new MemberFiles(from)).LockDatabase();
            var copy = new DirectoryCopy(OwnerKeepingDisk.For(_disk, from), DiskSpaceCheck.FreeBytesAt);
            bool isDone = parsed.GetValue(moves) ? copy.Move(from, to) : copy.Run(from, to);
            if (!isDone && !isRepeatable)
                throw new CommandFailedException($"{to} already exists, so nothing was copied; use a new name");
            _error.WriteLine(isDone ? $"copied {from} to {to}" : $"{to} already exists: nothing to copy");
        }));
        return command;
    }

    // Matches "etcdutl version", because this program can be invoked as etcdutl.
    private Command Version()
    {
        var command = new Command("version", "Prints the version of etcdutl");
        command.SetAction(_ =>
        {
            string version = ProductText.ServerVersion;
            _output.Write($"etcdutl version: {version}\nAPI version: {version[..version.LastIndexOf('.')]}\n");
        });
        return command;
    }

    private Command HashKv()
    {
        var file = new Argument<string>("filename")
        {
            Description = "path of a snapshot file or of a node's database file",
        };
        var revision = new Option<long>("--rev")
        {
            Description = "maximum revision to hash (default: latest revision)",
        };
        var command = new Command("hashkv", "Prints the KV history hash of a given file") { file, revision };
        command.SetAction(parsed => Answer(parsed, () => HistoryHashTable.Of(
            HistoryHash.Compute(_disk, parsed.GetRequiredValue(file), parsed.GetValue(revision)))));
        return command;
    }

    private Command Defrag()
    {
        var directory = DataDirectory();
        var command = new Command("defrag", "Defragments the database file of a stopped node") { directory };
        command.SetAction(parsed => Answer(
            parsed, () => WhenUnlocked(parsed, () => Defragmentation.Run(_disk, parsed.GetRequiredValue(directory)))));
        return command;
    }

    private Command Migrate()
    {
        var directory = DataDirectory();
        var wal = WalDirectory();
        var target = new Option<string>("--target-version") { Description = "3.5, 3.6 or 3.7", Required = true };
        var force = new Option<bool>("--force") { Description = "change the version even if that is unsafe" };
        var command = new Command("migrate", "Changes the storage version of a stopped node")
        {
            directory, wal, target, force,
        };
        command.SetAction(parsed =>
        {
            if (StorageMigration.ParseTarget(parsed.GetRequiredValue(target), out var version) is { } fault)
            {
                _error.WriteLine($"Error: {fault}");
                return ExitBadArguments;
            }

            var files = new MemberFiles(parsed.GetRequiredValue(directory), parsed.GetValue(wal) ?? "");
            var migration = new StorageMigration(_disk, files, version);
            return Do(() => _error.WriteLine(WhenUnlocked(parsed, () => migration.Run(parsed.GetValue(force)))));
        });
        return command;
    }

    private Command CompletionScript()
    {
        var shell = new Argument<string>("shell").AcceptOnlyFromAmong("bash", "zsh", "fish", "powershell");
        var command = new Command("completion", "Prints a shell completion script for etcdutl")
        {
            shell, new Option<bool>("--no-descriptions") { Description = "accepted for compatibility; no effect" },
        };
        command.SetAction(parsed =>
            _output.Write(Completion.Script(InvokedName.Etcdutl, parsed.GetRequiredValue(shell))));
        return command;
    }

    /// <summary>Retries while the database file is locked: a node that was just stopped may still hold it.</summary>
    private T WhenUnlocked<T>(ParseResult parsed, Func<T> run)
    {
        if (!GoDuration.TryParse(parsed.GetRequiredValue(_timeout), out TimeSpan limit))
            throw new CommandFailedException("--timeout must be a duration, such as 10s");
        long start = Stopwatch.GetTimestamp();
        for (bool isFirst = true; ; isFirst = false)
        {
            try
            {
                return run();
            }
            catch (PageFileLockedException) when (limit == TimeSpan.Zero || Stopwatch.GetElapsedTime(start) < limit)
            {
                if (isFirst)
                    _error.WriteLine("waiting for another process to release the database file");
                Task.Delay(LockRetryDelay).Wait();
            }
        }
    }

    private Command Check()
    {
        var directory = DataDirectory();
        var wal = WalDirectory();
        var command = new Command("check", "Checks the data files of a stopped node for corruption")
        {
            directory, wal,
        };
        command.SetAction(parsed =>
        {
            var check = new DirectoryCheck(_disk, parsed.GetRequiredValue(directory), parsed.GetValue(wal));
            int exit = Answer(parsed, check.Run);
            if (exit != ExitOk || !check.FoundDamage)
                return exit;
            _error.WriteLine("A member of three or more voters repairs most damage at its next start. Try that first.");
            return ExitError;
        });
        return command;
    }

    private static Option<string?> WalDirectory() =>
        new("--wal-dir") { Description = "WAL directory, if it is outside the data directory" };

    private static Option<string> DataDirectory() =>
        new("--data-dir") { Description = "the node's data directory", Required = true };

    /// <summary>Runs a command and prints its result or error.</summary>
    private int Answer(ParseResult parsed, Func<ResultTable> run)
    {
        if (!Formats.TryGetValue(parsed.GetRequiredValue(_format), out var format))
        {
            _error.WriteLine("Error: unsupported output format");
            return ExitBadFormat;
        }

        return Do(() => _output.Write(run().Format(format)));
    }

    private int Do(Action run)
    {
        using IDisposable? shown = TerminalProgress.Show(() => $"{ProcessReads.CountBytes() >> 20} MiB read from disk");
        try
        {
            run();
            return ExitOk;
        }
        catch (Exception fault) when (IsExpected(fault))
        {
            return Tell(fault);
        }
    }

    private async Task<int> DoAsync(Func<Task> run)
    {
        try
        {
            await run();
            return ExitOk;
        }
        catch (Exception fault) when (IsExpected(fault))
        {
            return Tell(fault);
        }
    }

    private static bool IsExpected(Exception fault) => fault is
        CommandFailedException or CorruptDataException or BootstrapException or IOException
        or UnauthorizedAccessException;

    private int Tell(Exception fault)
    {
        _error.WriteLine($"Error: {fault.Message}");
        return ExitError;
    }
}
