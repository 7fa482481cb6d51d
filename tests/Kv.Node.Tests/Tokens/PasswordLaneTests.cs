using System.Text;
using Grpc.Core;
using Kv.Primitives;
using Kv.Server.Tokens;
using Kv.Testing;

namespace Kv.Node.Tests.Tokens;

public sealed class PasswordLaneTests
{
    private const int Cost = 4;

    [Theory]
    [InlineData("secret")]
    [InlineData("")]
    [InlineData("pässwörd\u0000with a zero")]
    public async Task A_hash_matches_only_its_own_password(string password)
    {
        using var lane = new PasswordLane(Cost);
        string hash = Hash(await lane.HashAsync(password, "", default));
        Assert.StartsWith($"$2a$0{Cost}$", hash);
        Assert.True(await lane.VerifyPasswordAsync(password, hash, default));
        Assert.False(await lane.VerifyPasswordAsync(password + "x", hash, default));
        Assert.False(await lane.VerifyPasswordAsync(password, null, default));
        Assert.NotEqual(hash, Hash(await lane.HashAsync(password, "", default)));
    }

    [Theory]
    [InlineData("secret", 4, true)]
    [InlineData("other", 4, false)]
    [InlineData("secret", 5, false)]
    public async Task An_offered_hash_is_kept_only_if_it_is_a_quick_one_of_the_password(
        string hashed, int cost, bool isKept)
    {
        using PasswordLane client = new(cost), lane = new(Cost);
        string offered = await client.HashAsync(hashed, "", default);

        string stored = await lane.HashAsync("secret", offered, default);

        Assert.Equal(isKept, stored == offered);
        Assert.True(await lane.VerifyPasswordAsync("secret", Hash(stored), default));
    }

    /// <summary>bcrypt uses only 72 bytes. As in etcd, a longer password cannot be set, but it is accepted at login if
    /// its first 72 bytes match.</summary>
    [Fact]
    public async Task Passwords_are_limited_to_72_bytes()
    {
        using var lane = new PasswordLane(Cost);
        string longest = new('x', 72);
        string hash = Hash(await lane.HashAsync(longest, "", default));
        Assert.True(await lane.VerifyPasswordAsync(longest, hash, default));
        Assert.True(await lane.VerifyPasswordAsync(longest + "y", hash, default));
        Assert.False(await lane.VerifyPasswordAsync(longest[1..], hash, default));
        RpcException thrown =
            await Assert.ThrowsAsync<RpcException>(() => lane.HashAsync(longest + "y", "", default));
        Assert.Equal("bcrypt: password length exceeds 72 bytes", thrown.Status.Detail);
    }

    [Theory]
    [InlineData("")]
    [InlineData("hash")]
    [InlineData("$2a$10$short")]
    [InlineData("$9z$04$......................................................")]
    public async Task An_invalid_hash_matches_no_password(string hash)
    {
        using var lane = new PasswordLane(Cost);
        Assert.False(await lane.VerifyPasswordAsync("secret", hash, default));
        Assert.False(await lane.VerifyPasswordAsync("", hash, default));
    }

    [Fact]
    public async Task A_full_queue_rejects_new_requests_and_completes_queued_ones()
    {
        using var lane = new PasswordLane(Cost, threads: 1, waitingPerThread: 3);
        using SemaphoreSlim mayEnd = await OccupyAsync(lane);
        Task<int>[] queued = [.. Enumerable.Range(0, 3).Select(index => lane.Enqueue(() => index, default))];

        RpcException refused = await Assert.ThrowsAsync<RpcException>(() => lane.HashAsync("secret", "", default));
        mayEnd.Release();

        Assert.Equal("etcdserver: too many requests", refused.Status.Detail);
        Assert.Equal((int[])[0, 1, 2], await Task.WhenAll(queued).WaitAsync(Eventually.Deadline));
        Assert.Equal(3, await lane.Enqueue(() => 3, default).WaitAsync(Eventually.Deadline));
    }

    /// <summary>Otherwise a client that keeps cancelling and retrying would cause unlimited hashing work.</summary>
    [Fact]
    public async Task Cancelled_requests_are_not_hashed()
    {
        using var gone = new CancellationTokenSource();
        using var lane = new PasswordLane(Cost, threads: 1, waitingPerThread: 8);
        using SemaphoreSlim mayEnd = await OccupyAsync(lane);
        Task<string> cancelled = lane.HashAsync("secret", "", gone.Token);

        await gone.CancelAsync();
        mayEnd.Release();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(Eventually.Deadline));
    }

    [Fact]
    public async Task Only_a_flood_of_checks_runs_at_low_priority()
    {
        var time = new ManualTime();
        using var lane = new PasswordLane(Cost, threads: 1, waitingPerThread: 8, burst: 2, time);
        Assert.Equal((bool[])[false, false, true], await CheckThriceAsync());
        time.Advance(TimeSpan.FromMilliseconds(300));
        Assert.Equal((bool[])[false, true, true], await CheckThriceAsync());
        time.Advance(TimeSpan.FromHours(1));
        Assert.Equal((bool[])[false, false, true], await CheckThriceAsync());

        // The numbered threads are those of low priority.
        Task<bool[]> CheckThriceAsync() => Task.WhenAll(Enumerable.Range(0, 3).Select(_ =>
            lane.Enqueue(() => Thread.CurrentThread.Name == "passwords-0", default))).WaitAsync(Eventually.Deadline);
    }

    [Theory]
    [InlineData(15, "passwords-0")]
    [InlineData(60_000, "passwords")]
    public async Task During_a_flood_a_check_gets_normal_priority_only_if_the_others_are_starved(
        int tookMilliseconds, string thread)
    {
        var time = new ManualTime();
        using var lane = new PasswordLane(Cost, threads: 1, waitingPerThread: 8, burst: 1, time);
        using SemaphoreSlim begun = new(0), mayEnd = new(0);
        _ = lane.Enqueue(() => 0, default); // takes the allowance
        _ = lane.Enqueue(Compute, default);
        Task<bool> held = lane.Enqueue(() => begun.Release() == 0 && mayEnd.Wait(Eventually.Deadline), default);
        _ = lane.Enqueue(() => 0, default);
        Assert.True(await begun.WaitAsync(Eventually.Deadline));
        time.Advance(TimeSpan.FromSeconds(1));

        Task<string?> check = lane.Enqueue(() => Thread.CurrentThread.Name, default);
        mayEnd.Release();

        Assert.True(await held);
        Assert.Equal(thread, await check.WaitAsync(Eventually.Deadline));

        int Compute()
        {
            TimeSpan until = ThreadPriorities.CpuTime + TimeSpan.FromMilliseconds(10);
            while (ThreadPriorities.CpuTime < until)
                Thread.SpinWait(100);
            time.Advance(TimeSpan.FromMilliseconds(tookMilliseconds));
            return 0;
        }
    }

    /// <summary>Blocks the lane's only thread until the result is released. A slow hash would not do: the thread has
    /// low priority, so on a busy machine that hash takes minutes.</summary>
    private static async Task<SemaphoreSlim> OccupyAsync(PasswordLane lane)
    {
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var mayEnd = new SemaphoreSlim(0);
        _ = lane.Enqueue(() => begun.TrySetResult() && mayEnd.Wait(Eventually.Deadline), default);
        await begun.Task.WaitAsync(Eventually.Deadline);
        return mayEnd;
    }

    private static string Hash(string logged) => Encoding.ASCII.GetString(Convert.FromBase64String(logged));
}
