using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

// A sequence takes 20 minutes or more, and waits for much of that time. Each seed has a class of its own, because only
// classes run side by side.
[OutsideGate(CoveredInGate)]
public sealed class FirstHistorySequenceTests(ITestOutputHelper output) : HistorySequence(output)
{
    [Fact]
    public Task The_data_has_one_history_through_all_tasks() => RunAllTasksAsync(seed: 1);
}

[OutsideGate(CoveredInGate)]
public sealed class SecondHistorySequenceTests(ITestOutputHelper output) : HistorySequence(output)
{
    [Fact]
    public Task The_data_has_one_history_through_all_tasks() => RunAllTasksAsync(seed: 2);
}

[OutsideGate(CoveredInGate)]
public sealed class ThirdHistorySequenceTests(ITestOutputHelper output) : HistorySequence(output)
{
    [Fact]
    public Task The_data_has_one_history_through_all_tasks() => RunAllTasksAsync(seed: 3);
}
