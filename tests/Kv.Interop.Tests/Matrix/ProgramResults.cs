using System.Collections.Concurrent;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>Runs cells with one program, and appends the results to a file. A cell's last line counts.</summary>
internal sealed class ProgramResults
{
    private readonly Lock _lock = new();
    private readonly NodeProgram _program;
    private readonly string _folder;
    private readonly ConcurrentDictionary<string, CellResult> _results = new();
    private readonly ConcurrentDictionary<(Origin, int), Lazy<Task<PreparedCluster>>> _prepared = new();

    public ProgramResults(NodeProgram program, string folder)
    {
        _program = program;
        _folder = Directory.CreateDirectory(Path.Combine(folder, program.Name.Replace(' ', '-'))).FullName;
        foreach (CellResult result in File.Exists(FilePath) ? File.ReadLines(FilePath).Select(CellResult.Parse) : [])
            _results[result.Cell] = result;
    }

    public string Name => _program.Name;

    private string FilePath => Path.Combine(_folder, "results.tsv");

    public CellResult? Of(Cell cell) => _results.GetValueOrDefault(cell.Name);

    public bool Lacks(Cell cell) => Of(cell) is null or { Outcome: Outcome.Error };

    public string LogOf(Cell cell) => Path.Combine(_folder, cell.Name + ".log");

    public async Task RunAsync(Cell cell, Site site, TimeSpan patience)
    {
        var first = new Lazy<Task<PreparedCluster>>(
            () => PreparedCluster.CreateAsync(site, _program, cell.Origin, cell.MemberCount));
        PreparedCluster prepared = await _prepared.GetOrAdd((cell.Origin, cell.MemberCount), first).Value;
        var run = new CellRun(cell, _program, prepared, patience);
        CellResult result = _results[cell.Name] = await run.RunAsync(site);
        await File.WriteAllTextAsync(LogOf(cell), $"{result}\n{run.Log}\n");
        lock (_lock)
            File.AppendAllText(FilePath, $"{result}\n");
    }
}
