using k8s.Models;
using Kv.Kubernetes;
using Kv.Testing;

namespace Kv.Operator.Tests.Kubernetes;

[Quick]
public sealed class WatchTests : IAsyncLifetime
{
    private const string Route = "WATCH /api/v1/namespaces/n/pods";

    private readonly WatchFeed _feed = new();
    private ClientFixture _fixture = null!;

    public async ValueTask InitializeAsync()
    {
        _fixture = await ClientFixture.StartAsync();
        _fixture.Server.On(Route, _feed.Answer);
    }

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task Events_come_as_they_happen_until_the_server_ends_the_watch()
    {
        await using var events = Watch(new WatchOptions
        {
            Namespace = "n",
            ResourceVersion = "3",
            AllowBookmarks = true,
            Timeout = TimeSpan.FromSeconds(321),
            LabelSelector = "app=kv",
        });

        _feed.Send(Answers.Event("ADDED", Answers.Pod("a", "4")));
        Assert.Equal((WatchEventType.Added, "4"), await NextAsync(events));
        _feed.Send(Answers.Event("MODIFIED", Answers.Pod("a", "5")), Answers.Bookmark("9"));
        Assert.Equal((WatchEventType.Modified, "5"), await NextAsync(events));
        Assert.Equal((WatchEventType.Bookmark, "9"), await NextAsync(events));
        _feed.SendRaw("\n").Send(Answers.Event("DELETED", Answers.Pod("a", "10"))).End();
        Assert.Equal((WatchEventType.Deleted, "10"), await NextAsync(events));
        Assert.False(await events.MoveNextAsync());

        var request = await _fixture.Server.RequestAsync(Route);
        Assert.Equal(
            "/api/v1/namespaces/n/pods?watch=true&resourceVersion=3&allowWatchBookmarks=true" +
            "&timeoutSeconds=321&labelSelector=app%3Dkv",
            request.PathAndQuery);
    }

    [Fact]
    public async Task Large_fragmented_events_are_parsed_in_any_field_order()
    {
        string filler = new('x', 300_000);
        string pod = Answers.Pod("a", "4", $$""","status":{"message":"{{filler}}"}""");
        string text = $$"""{"object":{{pod}},"type":"ADDED"}""" + "\n" + Answers.Event("ADDED", Answers.Pod("b", "5"));
        await using var events = Watch(new WatchOptions { Namespace = "n" });

        foreach (char[] piece in text.Chunk(70_001))
            _feed.SendRaw(new string(piece));
        _feed.End();

        Assert.True(await events.MoveNextAsync());
        Assert.Equal(filler, events.Current.Entity.Status.Message);
        Assert.Equal((WatchEventType.Added, "5"), await NextAsync(events)); // the last event had no newline
        Assert.False(await events.MoveNextAsync());
    }

    [Fact]
    public async Task An_expired_watch_throws_the_Gone_status()
    {
        await using var events = Watch(new WatchOptions { Namespace = "n", ResourceVersion = "3" });
        _feed.Send(Answers.Expired());

        var gone = await Assert.ThrowsAsync<KubernetesException>(async () => await events.MoveNextAsync());

        Assert.True(gone.IsGone);
        Assert.Equal(StatusReason.Expired, gone.Reason);
    }

    [Fact]
    public async Task A_forbidden_watch_throws_the_server_status()
    {
        _fixture.Server.On("WATCH /api/v1/pods", Answers.Status(403, "Forbidden", "pods is forbidden"));
        await using var events = Watch(new WatchOptions());

        var refusal = await Assert.ThrowsAsync<KubernetesException>(async () => await events.MoveNextAsync());

        Assert.True(refusal.IsForbidden);
    }

    [Fact]
    public async Task A_connection_cut_in_the_middle_of_an_event_is_an_error_and_not_an_event()
    {
        await using var events = Watch(new WatchOptions { Namespace = "n" });
        _feed.Send(Answers.Event("ADDED", Answers.Pod("a", "4")));
        Assert.Equal((WatchEventType.Added, "4"), await NextAsync(events));
        _feed.SendRaw("""{"type":"MODIFIED","object":{"kind":"Pod","meta""").Cut();

        await Assert.ThrowsAnyAsync<IOException>(async () => await events.MoveNextAsync());
    }

    [Fact]
    public async Task An_end_in_the_middle_of_an_event_is_an_error_too()
    {
        await using var events = Watch(new WatchOptions { Namespace = "n" });
        _feed.SendRaw("""{"type":"MODIFIED","object":{"kind":"Pod","meta""").End();

        var cut = await Assert.ThrowsAnyAsync<IOException>(async () => await events.MoveNextAsync());

        Assert.Contains("truncated", cut.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"type":"SURPRISE","object":{}}""")]
    [InlineData("""{"type":"ADDED"}""")]
    [InlineData("""["ADDED"]""")]
    [InlineData("<html>")]
    public async Task A_malformed_watch_event_is_an_error(string line)
    {
        await using var events = Watch(new WatchOptions { Namespace = "n" });
        _feed.Send(line);

        await Assert.ThrowsAnyAsync<IOException>(async () => await events.MoveNextAsync());
    }

    [Fact]
    public async Task An_idle_watch_times_out()
    {
        await using var events = Watch(new WatchOptions { Namespace = "n", IdleMax = TimeSpan.FromSeconds(40) });
        _feed.Send(Answers.Event("ADDED", Answers.Pod("a", "4")));
        Assert.Equal((WatchEventType.Added, "4"), await NextAsync(events));

        var next = events.MoveNextAsync();
        await _fixture.Time.WaitForTimerAsync(TimeSpan.FromSeconds(35), TimeSpan.FromSeconds(41));
        _fixture.Time.Advance(TimeSpan.FromSeconds(39));
        Assert.False(next.IsCompleted);
        _fixture.Time.Advance(TimeSpan.FromSeconds(2));

        var silence = await Assert.ThrowsAnyAsync<IOException>(async () => await next);
        Assert.Contains("40 s", silence.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Cancellation_ends_a_watch()
    {
        using var stop = new CancellationTokenSource();
        var options = new WatchOptions { Namespace = "n" };
        await using var events = _fixture.Client.WatchAsync<V1Pod>(options, stop.Token).GetAsyncEnumerator(stop.Token);

        var next = events.MoveNextAsync();
        await _fixture.Server.RequestAsync(Route);
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await next);
    }

    private IAsyncEnumerator<(WatchEventType Type, V1Pod Entity)> Watch(WatchOptions options) =>
        _fixture.Client.WatchAsync<V1Pod>(options).GetAsyncEnumerator();

    private static async Task<(WatchEventType, string?)> NextAsync(
        IAsyncEnumerator<(WatchEventType Type, V1Pod Entity)> events)
    {
        Assert.True(await events.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(2)));
        return (events.Current.Type, events.Current.Entity.ResourceVersion());
    }
}
