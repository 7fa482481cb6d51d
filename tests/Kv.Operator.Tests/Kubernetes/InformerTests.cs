using System.Threading.Channels;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Informers;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Operator.Tests.Kubernetes;

[Quick]
public sealed class InformerTests : IAsyncLifetime
{
    private const string List = "GET /api/v1/namespaces/n/pods";
    private const string Watch = "WATCH /api/v1/namespaces/n/pods";
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2);

    private readonly Channel<EntityChange<V1Pod>> _changes = Channel.CreateBounded<EntityChange<V1Pod>>(1000);
    private ClientFixture _fixture = null!;
    private Informer<V1Pod> _informer = null!;

    public async ValueTask InitializeAsync() => _fixture = await ClientFixture.StartAsync();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_list_and_then_a_watch_from_its_version_fill_the_cache()
    {
        var feed = new WatchFeed();
        _fixture.Server.On(
            List, Answers.Json(Answers.PodList("9", "", Answers.PodItem("a", "1"), Answers.PodItem("b", "2"))));
        _fixture.Server.On(Watch, feed.Answer);
        Start();

        await _informer.Synced.WaitAsync(Deadline);
        Assert.Equal(["Added a 1", "Added b 2"], await ToldAsync(2));
        feed.Send(Answers.Event("MODIFIED", Answers.Pod("a", "10")));
        feed.Send(Answers.Event("DELETED", Answers.Pod("b", "11")));
        Assert.Equal(["Modified a 10", "Deleted b 11"], await ToldAsync(2));

        Assert.Equal("10", _informer.Get(new ObjectKey("n", "a"))?.ResourceVersion());
        Assert.Null(_informer.Get(new ObjectKey("n", "b")));
        var watch = await _fixture.Server.RequestAsync(Watch);
        Assert.Equal(("9", "true"), (watch.Query("resourceVersion"), watch.Query("allowWatchBookmarks")));
        Assert.InRange(int.Parse(watch.Query("timeoutSeconds")), 300, 600);
    }

    [Fact]
    public async Task A_watch_that_ends_goes_on_from_the_last_event_or_bookmark_without_a_list()
    {
        _fixture.Server.On(List, Answers.Json(Answers.PodList("9", "")));
        var first = new WatchFeed().Send(Answers.Event("ADDED", Answers.Pod("a", "10"))).End();
        var second = new WatchFeed().Send(Answers.Bookmark("57")).End();
        _fixture.Server.On(Watch, first.Answer, second.Answer, new WatchFeed().Answer);
        Start();

        Assert.Equal("10", (await _fixture.Server.RequestAsync(Watch, 2)).Query("resourceVersion"));
        Assert.Equal("57", (await _fixture.Server.RequestAsync(Watch, 3)).Query("resourceVersion"));
        Assert.Single(_fixture.Server.Requests, each => each.Route == List);
    }

    [Fact]
    public async Task A_cut_in_the_middle_of_an_event_loses_nothing()
    {
        _fixture.Server.On(List, Answers.Json(Answers.PodList("9", "")));
        var first = new WatchFeed()
            .Send(Answers.Event("ADDED", Answers.Pod("a", "10")))
            .SendRaw("""{"type":"ADDED","object":{"kind":"Pod",""");
        var second = new WatchFeed().Send(Answers.Event("ADDED", Answers.Pod("b", "11")));
        _fixture.Server.On(Watch, first.Answer, second.Answer);
        Start();

        Assert.Equal(["Added a 10"], await ToldAsync(1));
        first.Cut();
        await RestAsync();

        Assert.Equal(["Added b 11"], await ToldAsync(1));
        Assert.Equal("10", (await _fixture.Server.RequestAsync(Watch, 2)).Query("resourceVersion"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Changes_missed_by_an_expired_watch_are_found_by_relisting(bool inStream)
    {
        string a = Answers.PodItem("a", "1");
        string list = Answers.PodList("9", "", a, Answers.PodItem("b", "2"), Answers.PodItem("c", "3"));
        string later = Answers.PodList("99", "", a, Answers.PodItem("b", "50"), Answers.PodItem("d", "60"));
        _fixture.Server.On(List, Answers.Json(list), Answers.Json(later));
        var expired = inStream
            ? new WatchFeed().Send(Answers.Expired()).Answer
            : Answers.Status(410, "Expired", "too old resource version: 9 (99)");
        _fixture.Server.On(Watch, expired, new WatchFeed().Answer);
        Start();

        Assert.Equal(["Added a 1", "Added b 2", "Added c 3"], await ToldAsync(3));
        var changed = await _changes.Reader.ReadAsync().AsTask().WaitAsync(Deadline);
        Assert.Equal(("Modified b 50", "2"), (Describe(changed), changed.Old?.ResourceVersion()));
        Assert.Equal(["Added d 60"], await ToldAsync(1));
        var missing = await _changes.Reader.ReadAsync().AsTask().WaitAsync(Deadline);
        Assert.Equal(("Deleted c 3", true), (Describe(missing), missing.IsTombstone));
        Assert.Equal("99", (await _fixture.Server.RequestAsync(Watch, 2)).Query("resourceVersion"));
        Assert.Equal("", (await _fixture.Server.RequestAsync(List, 2)).Query("resourceVersion"));
    }

    [Fact]
    public async Task Repeatedly_expired_watches_back_off()
    {
        _fixture.Server.On(List, Answers.Json(Answers.PodList("9", "")));
        _fixture.Server.On(Watch, Answers.Status(410, "Expired", "too old"));
        Start();

        await _fixture.Server.RequestAsync(Watch, 2);
        await _fixture.Time.WaitForTimerAsync(TimeSpan.FromSeconds(0.7), TimeSpan.FromSeconds(1.7));

        Assert.Equal(2, _fixture.Server.Requests.Count(each => each.Route == List));
    }

    [Fact]
    public async Task An_object_that_was_replaced_by_another_of_its_name_is_deleted_and_added()
    {
        _fixture.Server.On(List, Answers.Json(Answers.PodList("9", "", Answers.PodItem("a", "1"))));
        string another = Answers.Pod("a", "12").Replace("uid-a", "uid-other", StringComparison.Ordinal);
        _fixture.Server.On(Watch, new WatchFeed().Send(Answers.Event("MODIFIED", another)).Answer);
        Start();

        Assert.Equal(["Added a 1", "Deleted a 1", "Added a 12"], await ToldAsync(3));
    }

    [Fact]
    public async Task A_failing_list_is_retried_with_backoff()
    {
        _fixture.Server.On(
            List,
            Answers.Status(403, "Forbidden", "pods is forbidden"),
            Answers.Status(500, "InternalError", "no leader"),
            Answers.Json(Answers.PodList("9", "", Answers.PodItem("a", "1"))));
        _fixture.Server.On(Watch, new WatchFeed().Answer);
        Start();

        await _fixture.Server.RequestAsync(List);
        await RestAsync(0.8);
        await _fixture.Server.RequestAsync(List, 2);
        Assert.False(_informer.Synced.IsCompleted);
        await RestAsync(1.6);

        Assert.Equal(["Added a 1"], await ToldAsync(1));
        await _informer.Synced.WaitAsync(Deadline);
    }

    [Fact]
    public async Task A_silent_watch_times_out_and_reconnects()
    {
        _fixture.Server.On(List, Answers.Json(Answers.PodList("9", "", Answers.PodItem("a", "1"))));
        _fixture.Server.On(
            Watch,
            new WatchFeed().Answer,
            new WatchFeed().Send(Answers.Event("MODIFIED", Answers.Pod("a", "10"))).Answer);
        Start();
        Assert.Equal(["Added a 1"], await ToldAsync(1));
        var watch = await _fixture.Server.RequestAsync(Watch);

        var idle = TimeSpan.FromSeconds(int.Parse(watch.Query("timeoutSeconds")) + 30);
        await _fixture.Time.WaitForTimerAsync(idle - TimeSpan.FromSeconds(2), idle + TimeSpan.FromSeconds(2));
        _fixture.Time.Advance(idle + TimeSpan.FromSeconds(2));
        Assert.True(_informer.SinceContact > TimeSpan.FromMinutes(5));
        await RestAsync();

        Assert.Equal(["Modified a 10"], await ToldAsync(1));
        Assert.True(_informer.SinceContact < TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task Objects_are_found_by_index_as_they_change()
    {
        _fixture.Server.On(List, Answers.Json(Answers.PodList("9", "", Answers.PodItem("a", "1"))));
        var feed = new WatchFeed();
        _fixture.Server.On(Watch, feed.Answer);
        Start(new InformerOptions { Namespaces = ["n"] }, informer =>
            informer.AddIndex("version", pod => [pod.ResourceVersion()!, "any"]));

        await ToldAsync(1);
        Assert.Equal("a", _informer.ByIndex("version", "1").Single().Name());
        feed.Send(Answers.Event("ADDED", Answers.Pod("b", "10")), Answers.Event("MODIFIED", Answers.Pod("a", "11")));
        await ToldAsync(2);

        Assert.Empty(_informer.ByIndex("version", "1"));
        Assert.Equal("a", _informer.ByIndex("version", "11").Single().Name());
        Assert.Equal(2, _informer.ByIndex("version", "any").Count);
        feed.Send(Answers.Event("DELETED", Answers.Pod("a", "12")));
        await ToldAsync(1);
        Assert.Equal("b", _informer.ByIndex("version", "any").Single().Name());
    }

    [Fact]
    public async Task Several_namespaces_are_one_cache_that_is_synced_when_all_are()
    {
        var other = new TaskCompletionSource();
        _fixture.Server.On(List, Answers.Json(Answers.PodList("9", "", Answers.PodItem("a", "1"))));
        _fixture.Server.On("GET /api/v1/namespaces/m/pods", async context =>
        {
            await other.Task;
            string pod = Answers.PodItem("b", "5").Replace("\"n\"", "\"m\"", StringComparison.Ordinal);
            await Answers.Json(Answers.PodList("8", "", pod))(context);
        });
        _fixture.Server.On(Watch, new WatchFeed().Answer);
        _fixture.Server.On("WATCH /api/v1/namespaces/m/pods", new WatchFeed().Answer);
        Start(new InformerOptions { Namespaces = ["n", "m"] });

        await ToldAsync(1);
        Assert.False(_informer.Synced.IsCompleted);
        other.SetResult();
        await _informer.Synced.WaitAsync(Deadline);

        Assert.Equal(2, _informer.List().Count);
        Assert.NotNull(_informer.Get(new ObjectKey("m", "b")));
    }

    [Fact]
    public async Task All_objects_are_resynced_periodically()
    {
        _fixture.Server.On(List, Answers.Json(Answers.PodList("9", "", Answers.PodItem("a", "1"))));
        _fixture.Server.On(Watch, new WatchFeed().Answer);
        Start(new InformerOptions { Namespaces = ["n"], ResyncEvery = TimeSpan.FromSeconds(100) });
        await ToldAsync(1);
        await _fixture.Time.WaitForTimerAsync(TimeSpan.FromSeconds(85), TimeSpan.FromSeconds(111));

        _fixture.Time.Advance(TimeSpan.FromSeconds(111));

        var again = await _changes.Reader.ReadAsync().AsTask().WaitAsync(Deadline);
        Assert.Equal(("Modified a 1", true), (Describe(again), again.IsResync));
    }

    [Fact]
    public async Task A_listener_that_fails_does_not_silence_the_others()
    {
        _fixture.Server.On(
            List, Answers.Json(Answers.PodList("9", "", Answers.PodItem("a", "1"), Answers.PodItem("b", "2"))));
        _fixture.Server.On(Watch, new WatchFeed().Answer);
        Start(new InformerOptions { Namespaces = ["n"] }, informer =>
            informer.OnChange(_ => throw new InvalidOperationException("bad listener")));

        Assert.Equal(["Added a 1", "Added b 2"], await ToldAsync(2));
    }

    [Fact]
    public async Task An_unparsable_object_is_skipped_without_affecting_others()
    {
        _fixture.Server.On(List, Answers.Json(Answers.PodList(
            "9", "", Malformed(Answers.PodItem("a", "1")), Answers.PodItem("b", "2"))));
        var feed = new WatchFeed().Send(
            Answers.Event("MODIFIED", Malformed(Answers.Pod("b", "10"))),
            Answers.Event("ADDED", Answers.Pod("c", "11")));
        _fixture.Server.On(Watch, feed.Answer, new WatchFeed().Answer);
        Start();

        Assert.Equal(["Added b 2", "Added c 11"], await ToldAsync(2));
        Assert.Equal("2", _informer.Get(new ObjectKey("n", "b"))?.ResourceVersion());
        feed.Send(Answers.Event("DELETED", Malformed(Answers.Pod("b", "12")))).End();

        Assert.Equal(["Deleted b 2"], await ToldAsync(1));
        Assert.Equal("12", (await _fixture.Server.RequestAsync(Watch, 2)).Query("resourceVersion"));
        Assert.Single(_fixture.Server.Requests, each => each.Route == List);
    }

    [Fact]
    public async Task An_object_that_is_unparsable_in_a_relist_stays_cached()
    {
        _fixture.Server.On(
            List,
            Answers.Json(Answers.PodList("9", "", Answers.PodItem("a", "1"), Answers.PodItem("b", "2"))),
            Answers.Json(Answers.PodList("99", "", Malformed(Answers.PodItem("a", "50")), Answers.PodItem("b", "60"))));
        _fixture.Server.On(Watch, Answers.Status(410, "Expired", "too old"), new WatchFeed().Answer);
        Start();

        Assert.Equal(["Added a 1", "Added b 2", "Modified b 60"], await ToldAsync(3));
        await _fixture.Server.RequestAsync(Watch, 2);

        Assert.Equal("1", _informer.Get(new ObjectKey("n", "a"))?.ResourceVersion());
    }

    /// <summary>A connect timeout surfaces as a cancellation, although the caller cancelled nothing.</summary>
    [Fact]
    public async Task A_connection_that_cannot_be_made_in_time_is_tried_again()
    {
        _fixture.Server.On(List, Answers.Json(Answers.PodList("9", "", Answers.PodItem("a", "1"))));
        _fixture.Server.On(Watch, new WatchFeed().Answer);
        Start(client: _fixture.AddClient(LateConnection()));

        await RestAsync();

        Assert.Equal(["Added a 1"], await ToldAsync(1));
    }

    [Fact]
    public async Task Time_since_contact_is_that_of_the_stalest_namespace()
    {
        const string Other = "/api/v1/namespaces/m/pods";
        _fixture.Server.On(List, Answers.Json(Answers.PodList("9", "")));
        _fixture.Server.On($"GET {Other}", Answers.Json(Answers.PodList("9", "")));
        var feed = new WatchFeed().Send(Answers.Event("ADDED", Answers.Pod("a", "10")));
        _fixture.Server.On(Watch, feed.Answer);
        string pod = Answers.Pod("b", "5").Replace("\"n\"", "\"m\"", StringComparison.Ordinal);
        _fixture.Server.On($"WATCH {Other}", new WatchFeed().Send(Answers.Event("ADDED", pod)).Answer);
        Start(new InformerOptions { Namespaces = ["n", "m"] });
        await ToldAsync(2); // both watches are under way

        _fixture.Time.Advance(TimeSpan.FromMinutes(4));
        feed.Send(Answers.Event("MODIFIED", Answers.Pod("a", "11")));
        await ToldAsync(1);

        Assert.Equal(TimeSpan.FromMinutes(4), _informer.SinceContact);
    }

    /// <summary>Makes the pod unreadable by replacing a list with a number.</summary>
    private static string Malformed(string pod) => pod.Replace("[]", "7", StringComparison.Ordinal);

    private void Start(
        InformerOptions? options = null, Action<Informer<V1Pod>>? prepare = null, KubernetesApiClient? client = null)
    {
        options ??= new InformerOptions { Namespaces = ["n"] };
        _informer = new Informer<V1Pod>(
            client ?? _fixture.Client, options, _fixture.Metrics, NullLogger.Instance, _fixture.Time);
        prepare?.Invoke(_informer);
        _informer.OnChange(change => Assert.True(_changes.Writer.TryWrite(change)));
        _fixture.Running = _informer.RunAsync(_fixture.CancellationToken);
    }

    /// <summary>Advances the clock past a retry backoff, which must be at least this long.</summary>
    private async Task RestAsync(double leastSeconds = 0.8)
    {
        TimeSpan backoff = await _fixture.Time.WaitForTimerAsync(
            TimeSpan.FromSeconds(leastSeconds), TimeSpan.FromSeconds(leastSeconds * 2.01));
        _fixture.Time.Advance(backoff); // Any more time could shorten the next backoff, which may start at once.
    }

    private async Task<List<string>> ToldAsync(int count)
    {
        List<string> reported = [];
        while (reported.Count < count)
            reported.Add(Describe(await _changes.Reader.ReadAsync().AsTask().WaitAsync(Deadline)));
        return reported;
    }

    private static string Describe(EntityChange<V1Pod> change) =>
        $"{change.Type} {change.New.Name()} {change.New.ResourceVersion()}";

    /// <summary>Fails the first request with a simulated connect timeout.</summary>
    private static RenewedCredential LateConnection()
    {
        int asked = 0;
        return RenewedCredential.OfFiles(
            _ => ++asked > 1
                ? Task.FromResult(new k8s.KubernetesClientConfiguration())
                : throw new TaskCanceledException("No connection in time.", new TimeoutException()),
            TimeProvider.System);
    }
}
