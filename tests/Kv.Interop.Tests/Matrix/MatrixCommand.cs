using System.Collections.Concurrent;
using System.CommandLine;
using System.Diagnostics;
using System.IO.Enumeration;
using System.Runtime.InteropServices;
using Kv.Interop.Tests.Matrix.Volumes;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>The command line of the fault matrix. Cells run in a shuffled order, so a run that ends early is a sample.
/// </summary>
internal static class MatrixCommand
{
    public const string Name = "fault-matrix";

    private static readonly Argument<string[]> Patterns = new("cells")
    {
        Description = "Names of the form TARGET.FAULT.ROLE.MOMENT.ORIGIN, with * for any text. Default: all cells.",
    };

    private static readonly Option<string> Folder =
        Option("--out", "artifacts/fault-matrix", "Folder for results and logs. Cells with a result are not run.");

    private static readonly Option<string> Again =
        Option("--again", "none", "Which cells to run again with kv-node.")
            .AcceptOnlyFromAmong("none", "broken", "all");

    private static readonly Option<string> Etcd =
        Option("--etcd", "all", "Which cells etcd runs: all, those in which kv-node is down, or all without kv-node.")
            .AcceptOnlyFromAmong("all", "needed", "only");

    private static readonly Option<int> Sample = Option("--sample", Cell.All.Count, "Number of cells to choose.");
    private static readonly Option<int> Seed = Option("--seed", 1, "Seed of the order and of the sample.");
    private static readonly Option<int> Jobs = Option("--jobs", 7 * Environment.ProcessorCount, "Cells at a time.");
    private static readonly Option<int> Seconds = Option("--seconds", 86_400, "Begin no cell after this time.");
    private static readonly Option<int> Patience = Option("--patience", 20, "Seconds until a silent member is down.");
    private static readonly Option<bool> List = Option("--list", false, "Only print the names of the cells.");

    /// <summary>The program and the arguments that run this command.</summary>
    public static string[] Words => ["dotnet", typeof(MatrixCommand).Assembly.Location, Name];

    public static Task<int> RunAsync(string[] arguments)
    {
        var command = new RootCommand("Runs kv-node (KV_NODE) and etcd through faults of their disks. Needs root.")
        {
            Patterns, Folder, Again, Etcd, Sample, Seed, Jobs, Seconds, Patience, List,
        };
        command.SetAction((given, _) => RunAsync(given, arguments));
        return command.Parse(arguments).InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
    }

    private static Option<T> Option<T>(string name, T value, string description) =>
        new(name) { Description = description, DefaultValueFactory = _ => value };

    private static bool Matches(string pattern, Cell cell) =>
        FileSystemName.MatchesSimpleExpression(pattern, cell.Name);

    private static async Task<int> RunAsync(ParseResult given, string[] arguments)
    {
        string[] patterns = given.GetValue(Patterns) is [_, ..] some ? some : ["*"];
        if (patterns.FirstOrDefault(pattern => !Cell.All.Any(cell => Matches(pattern, cell))) is { } unknown)
        {
            Console.Error.WriteLine($"No cell matches {unknown}. Use --list to see the names.");
            return 2;
        }

        Cell[] cells = Cell.Shuffled(given.GetValue(Seed));
        cells = [.. cells.Where(cell => patterns.Any(pattern => Matches(pattern, cell))).Take(given.GetValue(Sample))];
        if (given.GetValue(List))
        {
            Console.WriteLine(string.Join('\n', Cell.All.Intersect(cells).Select(cell => cell.Name)));
            return 0;
        }

        // In namespaces of its own, the command leaves no member or mount behind, however it ends.
        if (Environment.ProcessId != 1)
        {
            string[] words = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", .. Words, .. arguments];
            Linux.Require(Linux.Execute(words[0], [.. words.Select(Marshal.StringToCoTaskMemUTF8), 0]), "run unshare");
        }

        return await RunCellsAsync(given, cells) ? 0 : 1;
    }

    private static async Task<bool> RunCellsAsync(ParseResult given, Cell[] cells)
    {
        string folder = Path.GetFullPath(given.GetRequiredValue(Folder));
        var ours = new ProgramResults(NodeProgram.Ours, folder);
        var etcd = new ProgramResults(NodeProgram.Etcd35, folder);
        var report = new MatrixReport(ours, etcd);
        var waiting = new ConcurrentQueue<Cell>(cells);
        var watch = Stopwatch.StartNew();
        var patience = TimeSpan.FromSeconds(given.GetValue(Patience));
        using var interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, Finish);
        using var terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Finish);

        // Mounting and starting a process block their thread.
        int jobs = Math.Max(1, Math.Min(given.GetValue(Jobs), cells.Length));
        ThreadPool.SetMinThreads(jobs + Environment.ProcessorCount, 1);
        await Task.WhenAll(Enumerable.Range(0, jobs).Select(number => Task.Run(() => WorkAsync(number))));
        return report.Print(cells, Console.Out);

        void Finish(PosixSignalContext signal)
        {
            signal.Cancel = true;
            waiting.Clear();
            Console.Error.WriteLine("Finishing the cells that have begun.");
        }

        async Task WorkAsync(int number)
        {
            using Site site = await Site.CreateAsync(Path.Combine(folder, "mounts", $"{number}"));
            while (watch.Elapsed.TotalSeconds < given.GetValue(Seconds) && waiting.TryDequeue(out Cell? cell))
            {
                bool isDue = ours.Lacks(cell) || given.GetValue(Again) == "all"
                    || (given.GetValue(Again) == "broken" && report.BreachOf(cell) is not null);
                if (isDue && given.GetValue(Etcd) != "only")
                    await RunWithAsync(ours, cell, site);
                if (etcd.Lacks(cell) && (given.GetValue(Etcd) != "needed" || ours.Of(cell) is { IsDown: true }))
                    await RunWithAsync(etcd, cell, site);
            }
        }

        async Task RunWithAsync(ProgramResults results, Cell cell, Site site)
        {
            await results.RunAsync(cell, site, patience);
            Console.Error.WriteLine($"{waiting.Count} left. {cell.Name}, {results.Name}: {results.Of(cell)!.Outcome}");
        }
    }
}
