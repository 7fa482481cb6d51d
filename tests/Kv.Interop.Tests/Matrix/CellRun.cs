using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Interop.Tests.Matrix.Volumes;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>Runs one cell with one program. It examines the members right after the fault, and again after their own
/// checks. If they were running, or the fault is in the log, it then restarts them, because damage may show only at a
/// start.</summary>
/// <param name="patience">How long a member that does not exit may take to serve.</param>
internal sealed class CellRun(Cell cell, NodeProgram program, PreparedCluster prepared, TimeSpan patience)
{
    private const int ExitsMax = 3;

    // A crashing etcd can read a bad page in an endless loop.
    private const int HitsMax = 10_000;

    private static readonly TimeSpan CheckTime = TimeSpan.FromMilliseconds(500);

    private readonly Examiner _examiner = new(prepared.Answers);
    private readonly ConcurrentQueue<string> _steps = new();
    private readonly ConcurrentDictionary<MatrixMember, Finding> _findings = new();
    private readonly ConcurrentDictionary<MatrixMember, int> _exitCounts = new();
    private MatrixMember[] _victims = [];
    private MatrixMember[] _supervised = [];
    private DateTime _faultTime;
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
        catch (Exception failure) when (failure is InvalidOperationException or IOException)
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
        .. program.IsOurs && (_victims.Length == 0 ? !cell.IsStopped : _victims.Contains(member))
            ? (string[])[$"--data-check-time={CheckTime.TotalMilliseconds}ms"]
            : [],
        .. cell is { Target.Name: "snap", FailsWrites: true } ? (string[])["--snapshot-count=2"] : [],
    ];

    private async Task InjectAsync(MatrixCluster cluster)
    {
        // A leader remembers how much of the log a stopped member had, so the peers must run before it stops.
        MatrixMember leader = cluster.Members[0];
        if (!cell.IsStopped || cell.Role is Role.Leader or Role.Follower)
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
            if (cell.IsStopped)
                await victim.KillAsync();
            _place = Injection.Apply(cell, victim.Volume, prepared.Older[victim.Number]);
            _faultTime = DateTime.UtcNow;
            Note($"m{victim.Number} has the fault: {_place}");
        }
    }

    private async Task ObserveAsync(MatrixMember[] members)
    {
        if (cell.Role == Role.Decider)
        {
            // These two may refuse to serve, but must not serve without the last writes.
            _supervised = [members[0], members[2]];
            await ExamineAsync(_supervised, patience / 3);
            if (HasWrongAnswer)
                return;
            _exitCounts.Clear();
        }

        _supervised = members;
        if (await ExamineAsync(_victims, patience))
        {
            await Task.WhenAll(_victims.Select(WaitForChecksAsync));
            if (await ExamineAsync(_victims, patience) && (!cell.IsStopped || cell.IsInLog))
            {
                Note("restarts the members with the fault");
                _isRestarted = true;
                _exitCounts.Clear();
                await Task.WhenAll(_victims.Select(member => member.KillAsync()));
                Array.ForEach(_victims, member => member.Volume.DropCache());
                await ExamineAsync(_victims, patience);
            }
        }

        // If only some of them have failed, the others may have answered just before they failed too.
        MatrixMember[] failed = [.. _victims.Where(member => _findings[member].Verdict != Verdict.Correct)];
        await ExamineAsync([.. members.Except(failed.Length > 0 ? failed : _victims)], patience);
    }

    /// <summary>Asks until each member has answered or is down, and returns whether all are correct.</summary>
    private async Task<bool> ExamineAsync(MatrixMember[] members, TimeSpan within)
    {
        Task asking = Task.WhenAll(members.Select(member => MatrixCluster.PollAsync(within, () => AskAsync(member))));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (!asking.IsCompleted)
        {
            foreach (MatrixMember member in _supervised)
                await SuperviseAsync(member);
            await Task.WhenAny(asking, timer.WaitForNextTickAsync().AsTask());
        }

        await asking;
        return members.All(member => _findings[member].Verdict == Verdict.Correct);
    }

    // Returns whether the finding is final.
    private async Task<bool> AskAsync(MatrixMember member)
    {
        Finding finding = _findings[member] = member.Process is null
            ? new Finding(Verdict.Silent, "is not running")
            : await _examiner.ExamineAsync(member.Client);
        Note($"m{member.Number} {finding.Verdict} {finding.Text}");
        bool lacksQuorum = _supervised.Count(KeepsFailing) * 2 >= _supervised.Length;
        return finding.Verdict != Verdict.Silent || KeepsFailing(member) || lacksQuorum;
    }

    private bool KeepsFailing(MatrixMember member) => _exitCounts.GetValueOrDefault(member) >= ExitsMax
        || member.Volume.Faults is { Passes: false, HitCount: > HitsMax };

    // Restarts a member that has exited, as Kubernetes would. Only one start is spent on a fault that will pass.
    private async Task SuperviseAsync(MatrixMember member)
    {
        if (member.Process is { HasExited: true } ended)
        {
            Note($"m{member.Number} has exited with code {ended.ExitCode}");
            await member.KillAsync();
            _exitCounts[member] = _exitCounts.GetValueOrDefault(member) + 1;
        }

        bool waits = IsFaultPassing && _exitCounts.GetValueOrDefault(member) == ExitsMax - 1;
        if (member.Process is null && !waits && !KeepsFailing(member))
            member.Start(program, FlagsOf(member));
    }

    // etcd has no checks of its own, and gets the time to commit its database.
    private async Task WaitForChecksAsync(MatrixMember member)
    {
        var watch = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(CheckTime);
        while (await timer.WaitForNextTickAsync() && watch.Elapsed < patience / 3 && !member.Process!.HasExited)
        {
            if (!IsFaultPassing && (!program.IsOurs || await HasCheckedAsync()))
                return;
        }

        // An earlier check may have begun before the fault.
        async Task<bool> HasCheckedAsync() => watch.Elapsed > CheckTime * 1.5
            && await member.Client.ReadLastCheckAsync(cell.IsInLog ? "wal" : "database") > _faultTime + CheckTime;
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
