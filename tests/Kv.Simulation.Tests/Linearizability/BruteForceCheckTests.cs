using Kv.Testing;
using Kv.Testing.Linearizability;

namespace Kv.Simulation.Tests.Linearizability;

/// <summary>Compares the linearizability checker with the brute-force checker.</summary>
public sealed class BruteForceCheckTests
{
    private const int HistoriesPerSeed = 150;

    [Theory]
    [Seeds(40)]
    public void The_verdict_matches_a_brute_force_search(int seed)
    {
        var random = new Random(seed);
        for (int round = 0; round < HistoriesPerSeed; round++)
        {
            History history = RandomHistory.Make(
                random, operations: random.Next(2, 7), clients: 3, keys: 2, isSpoiled: random.Next(2) == 0);
            bool expected = BruteForceCheck.IsLinearizable(history);

            Verdict verdict = LinearizabilityCheck.Run(history);

            Assert.True(
                verdict.IsLinearizable == expected,
                $"seed {seed}, round {round}: {verdict}\nbut tried: {expected}\n"
                + string.Join('\n', history.Operations) + "\n" + string.Join('\n', history.Observations));
        }
    }

    [Fact]
    public void Random_histories_include_enough_valid_and_invalid_ones()
    {
        var random = new Random(1);
        int right = 0;
        int wrong = 0;
        for (int round = 0; round < 400; round++)
        {
            History history = RandomHistory.Make(random, operations: 6, clients: 3, keys: 2, isSpoiled: round % 2 == 0);
            if (LinearizabilityCheck.Run(history).IsLinearizable)
                right++;
            else
                wrong++;
        }

        Assert.InRange(right, 100, 340);
        Assert.InRange(wrong, 60, 300);
    }
}
