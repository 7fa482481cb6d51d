using Kv.Replication;

namespace Kv.Node.Tests.Threads;

/// <summary>Tests which completions run on the apply thread.</summary>
[Collection(nameof(FollowUpTests))]
public sealed class SmallBatchTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_a_short_continuation_runs_on_the_lane(bool isShort)
    {
        using var lane = new ThreadLane("apply", static (_, _) => { });
        var proposal = new Proposal();
        Task<string?> thread = ThreadAfterAsync();
        proposal.HasShortContinuation = isShort;
        var answered = new Completions();
        answered.Add(proposal);

        lane.Post(answered.FinishHere);

        Assert.Equal(isShort, await thread.WaitAsync(Eventually.Deadline) == "apply");

        async Task<string?> ThreadAfterAsync()
        {
            await proposal.Begin(default).ConfigureAwait(false);
            string? name = Thread.CurrentThread.Name;
            await Task.Yield(); // or the next tests would run inside this completion's scope of follow-ups
            return name;
        }
    }
}
