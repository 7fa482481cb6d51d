using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Interop.Tests.Matrix.Volumes;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>Runs one cell with one program. It examines the members right after the fault, and again after their own
/// checks. If they were running, it then restarts them, because damage may show only at a start.</summary>
/// <param name="patience">How long a member that does not exit may take to serve.</param>
internal sealed class CellRun(Cell cell, NodeProgram program, PreparedCluster prepared, TimeSpan patience)
{
    private const int ExitsMax = 3;

    private readonly Examiner _examiner = new(prepared.Answers);
    private readonly ConcurrentQueue<string> _steps = new();
    private readonly ConcurrentDictionary<MatrixMember, Finding> _findings = new();
    private MatrixMember[] _victims = [];
    private string _place = "";
    private bool _isRestarted;

    public string Log { get; private set; } = "";

    private bool HasWrongAnswer => _findings.Values.Any(each => each.Verdict is Verdict.Wrong or Verdict.LacksWrite);

    private bool IsFaultPassing => _victims.Any(member => member.Volume.Faults.IsPassing);

    public async Task<CellResult> RunAsync(Site site)
    {
        Inode[] volumes = cell.Role == Role.Decider ? [.. prepared.Volumes[..2], prepared.Older[2]] : prepared.Volumes;
        await using var cluster = new MatrixCluster(site, volumes);
        try
        {
            Note("begins");
            await InjectAsync(cluster);
            await ObserveAsync(cluster.Members);
            return Conclude();
        }
        catch (InvalidOperationException failure)
        {
            return new CellResult(cell.Name, Outcome.Error, false, _place, failure.Message);
        }
        finally
        {
            Log = string.Join('\n', _steps) + cluster.Output;
        }
    }

    private static string LastComplaint(MatrixMember member)
    {
        string[] marks = ["\"fatal\"", "\"panic\"", "panic:", "fatal error:", "\"error\",", "Unhandled"];
        string[] lines = member.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        string line = lines.LastOrDefault(each => marks.Any(mark => each.Contains(mark, StringComparison.Ordinal)))
            ?? lines.LastOrDefault("");
        line = line.Split("\"msg\":")[^1].Replace(member.Settings.DataDirectory, "", StringComparison.Ordinal);
        return line[..Math.Min(line.Length, 300)];
    }

    private void Note(string step) => _steps.Enqueue($"{DateTime.UtcNow:HH:mm:ss.fff} {step}");

    private string[] FlagsOf(MatrixMember member) =>
    [
        .. program.IsOurs && (_victims.Length == 0 || _victims.Contains(member))
            ? (string[])["--data-check-time=500ms"]
            : [],
        .. cell is { Target.Name: "snap", FailsWrites: true } ? (string[])["--snapshot-count=2"] : [],
    ];

    private async Task InjectAsync(MatrixCluster cluster)
    {
        // A leader remembers how much of the log a stopped member had, so the peers must run before it stops.
        MatrixMember leader = cluster.Members[0];
        if (cell.Moment != Moment.Stopped || cell.Role is Role.Leader or Role.Follower)
        {
            await cluster.StartAsync(program, FlagsOf);
            await MatrixCluster.RequireAsync("a put", async () =>
            {
                leader = await cluster.FindLeaderAsync();
                await cluster.WaitForCommitAsync(await _examiner.PutAsync(leader.Client));
                return leader == await cluster.FindLeaderAsync();
            });
        }

        _victims = cell.Role switch
        {
            Role.All => cluster.Members,
            Role.Follower => [cluster.Members.First(member => member != leader)],
            _ => [leader],
        };
        foreach (MatrixMember victim in _victims)
        {
            if (cell.Moment == Moment.Stopped)
                await victim.KillAsync();
            _place = Injection.Apply(cell, victim.Volume, prepared.Older[victim.Number]);
            Note($"m{victim.Number} has the fault: {_place}");
        }
    }

    private async Task ObserveAsync(MatrixMember[] members)
    {
        if (cell.Role == Role.Decider)
        {
            // These two may refuse to serve, but must not serve without the last writes.
            await ExamineAsync([members[0], members[2]], patience / 4);
            if (HasWrongAnswer)
                return;
            _findings.Clear();
        }

        foreach (MatrixMember member in members.Where(member => member.Process is null))
            member.Start(program, FlagsOf(member));
        if (await ExamineAsync(_victims, patience))
        {
            await Task.WhenAll(_victims.Select(WaitForChecksAsync));
            if (await ExamineAsync(_victims, patience) && cell.Moment != Moment.Stopped)
            {
                Note("restarts the members with the fault");
                _isRestarted = true;
                await Task.WhenAll(_victims.Select(member => member.KillAsync()));
                Array.ForEach(_victims, member => member.Volume.DropCache());
                await ExamineAsync(_victims, patience);
            }
        }

        await ExamineAsync([.. members.Except(_victims)], patience);
    }

    /// <summary>Returns whether all of them are correct.</summary>
    private async Task<bool> ExamineAsync(MatrixMember[] members, TimeSpan within)
    {
        int downCount = 0;
        await Task.WhenAll(members.Select(async member =>
        {
            // Without a quorum, the remaining member cannot answer either.
            _findings[member] = await SuperviseAsync(member, within, () => downCount * 2 >= members.Length);
            if (_findings[member].Verdict == Verdict.Silent)
                Interlocked.Increment(ref downCount);
        }));
        return members.All(member => _findings[member].Verdict == Verdict.Correct);
    }

    // Restarts the member whenever it exits, as Kubernetes would, until it answers.
    private async Task<Finding> SuperviseAsync(MatrixMember member, TimeSpan within, Func<bool> isHopeless)
    {
        var finding = new Finding(Verdict.Silent);
        int exitCount = 0;
        await MatrixCluster.PollAsync(within, async () =>
        {
            if (member.Process is { HasExited: true } ended)
            {
                Note($"m{member.Number} has exited with code {ended.ExitCode}");
                finding = new Finding(Verdict.Silent, $"exits with code {ended.ExitCode}");
                await member.KillAsync();
                return !IsFaultPassing && ++exitCount == ExitsMax;
            }

            if (member.Process is null)
            {
                member.Start(program, FlagsOf(member));
                return false;
            }

            finding = await _examiner.ExamineAsync(member.Client);
            Note($"m{member.Number} {finding.Verdict} {finding.Text}");
            return finding.Verdict != Verdict.Silent || isHopeless();
        });
        return finding;
    }

    // A check that passes may have begun before the fault, so each file needs two. etcd has no such checks, and gets
    // the time to commit its database.
    private async Task WaitForChecksAsync(MatrixMember member)
    {
        var watch = Stopwatch.StartNew();
        HashSet<string> seen = [];
        string file = cell.Target.Name.StartsWith("log", StringComparison.Ordinal) ? "\"wal\"" : "\"database\"";
        await MatrixCluster.PollAsync(patience / 3, async () =>
        {
            if (IsFaultPassing)
                return false;
            if (!program.IsOurs || member.Process!.HasExited)
                return watch.ElapsedMilliseconds > 400;
            string[] lines = await member.Client.ReadChecksAsync();
            seen.UnionWith(lines.Where(line => line.Contains($"check={file}", StringComparison.Ordinal)));
            return seen.Count > (cell.Moment == Moment.Stopped ? 1 : 2);
        });
    }

    private CellResult Conclude()
    {
        int hitCount = _victims.Sum(member => member.Volume.Faults.HitCount);
        ILookup<Verdict, MatrixMember> members = _findings.ToLookup(each => each.Value.Verdict, each => each.Key);
        bool isAnyCorrect = members.Contains(Verdict.Correct);
        Outcome outcome = hitCount == 0 && Injection.IsCounted(cell) ? Outcome.NotMet : Outcome.Healed;
        if (HasWrongAnswer)
            outcome = members.Contains(Verdict.LacksWrite) && !isAnyCorrect ? Outcome.Lost : Outcome.Wrong;
        else if (!isAnyCorrect || members[Verdict.Silent].Except(_victims).Any())
            outcome = Outcome.ClusterDown;
        else if (members.Contains(Verdict.Silent))
            outcome = Outcome.MemberDown;

        (MatrixMember worst, Finding finding) = _findings.MaxBy(each => (each.Value.Verdict, each.Key.Process is null));
        string detail = finding.Verdict switch
        {
            Verdict.Correct => "",
            Verdict.Silent => $"m{worst.Number} {finding.Text}: {LastComplaint(worst)}",
            _ => $"m{worst.Number} {finding.Text}",
        };
        return new CellResult(cell.Name, outcome, _isRestarted, $"{_place}; {hitCount} calls", detail);
    }
}
