using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Differential;

/// <summary>Sends the same random operations to a lone etcd, which is the model, and to a cluster of three members that
/// suffers faults. Every answer, every watch event and each member's state after each fault must equal the model's.
/// <code>
/// model     | record round 1 | record round 2 | record round 3 |
/// cluster                    | play round 1   | play round 2   | play round 3 |
/// </code></summary>
internal sealed class DifferentialRun : IAsyncDisposable
{
    private const string OperationsVariable = "KV_DIFFERENTIAL_OPERATIONS";
    private const int RoundOperationsMax = 8000;
    private const int OutputLinesMax = 25;

    private static readonly int OperationCount = TestScale.Of(OperationsVariable, 10_000);

    // Each fault occurs at least once.
    private static readonly int RoundCount =
        Math.Max(Enum.GetValues<Fault>().Length, (OperationCount + RoundOperationsMax - 1) / RoundOperationsMax);

    private static readonly int RoundOperationCount = (OperationCount + RoundCount - 1) / RoundCount;

    private readonly RunFolder _folder = new();
    private readonly Journal _journal = new();
    private readonly Model _model;
    private readonly Members _members;
    private readonly ProgramMix _programs;
    private readonly RoundPlayer _player;
    private readonly Fault[] _faults;

    // Each part has its own random numbers, so that a retry in the cluster changes no operation and no fault.
    private DifferentialRun(int seed, NodeProgram[] otherPrograms)
    {
        var seeds = new Random(seed);
        _faults = ShuffleFaults(new Random(seeds.Next()));
        _model = new Model(_folder, new Random(seeds.Next()));
        _members = new Members(_folder, snapshotCount: Math.Max(100, RoundOperationCount / 10));
        _programs = new ProgramMix(otherPrograms, new Random(seeds.Next()));
        var client = new ClusterClient(_members, _journal, new Random(seeds.Next()));
        var injector = new FaultInjector(_members, client, _programs, _folder, _journal, new Random(seeds.Next()));
        _player = new RoundPlayer(_members, client, injector, _journal);
    }

    /// <param name="otherPrograms">The programs that members may run besides this build's kv-node.</param>
    public static async Task RunAsync(int seed, params NodeProgram[] otherPrograms)
    {
        // Tests with the same seed get different operations, because they differ in the number of programs.
        await using var run = new DifferentialRun((seed * 10) + otherPrograms.Length, otherPrograms);
        try
        {
            await run.RunRoundsAsync();
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException(
                $"{failure.Message}\n\nTo repeat the run, set KV_SEED={seed} {OperationsVariable}={OperationCount}\n\n"
                + $"{run._journal}\n\n{run.DescribeMembers()}",
                failure);
        }

        TestContext.Current.TestOutputHelper?.WriteLine(run._journal.Counts);
    }

    public async ValueTask DisposeAsync()
    {
        await _members.DisposeAsync();
        await _model.DisposeAsync();
        _folder.Dispose();
    }

    private static Fault[] ShuffleFaults(Random random)
    {
        Fault[] kinds = Enum.GetValues<Fault>();
        Fault[] faults = [.. Enumerable.Range(0, RoundCount).Select(round => kinds[round % kinds.Length])];
        random.Shuffle(faults);
        return faults;
    }

    private async Task RunRoundsAsync()
    {
        await Task.WhenAll(_model.StartAsync(), _members.StartAsync(_programs.ChooseForNewCluster()));
        Task playing = Task.CompletedTask;
        foreach (Fault fault in _faults)
        {
            Task<Round> recording = _model.RecordAsync(fault, RoundOperationCount);
            await Task.WhenAll(playing, recording);
            playing = _player.PlayAsync(await recording);
        }

        await playing;
    }

    private string DescribeMembers() => string.Join('\n', _members.All.Select(member =>
        $"The last output of {member}:\n{string.Join('\n', member.Output.Split('\n').TakeLast(OutputLinesMax))}\n"));
}
