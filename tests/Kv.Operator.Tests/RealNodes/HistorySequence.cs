using System.Text.RegularExpressions;
using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Runs every task that changes the data's history once, in a random order, with the production values and the
/// plugin. After each task, the administrator does what the status of each site advises. Then exactly one site must
/// take writes, and that site must have exactly the keys that were written and not given up on request.</summary>
public abstract class HistorySequence(ITestOutputHelper output) : ProductionSitesTest
{
    internal const string CoveredInGate =
        "A storm in Kv.Node.Tests mixes the same tasks, and DataHistoryTests covers the operator's part.";

    private readonly Dictionary<string, ScenarioCluster> _sites = [];

    /// <summary>The states that a restore can reach, oldest first.</summary>
    private readonly List<Moment> _past = [];

    private Random _random = null!;
    private string _serving = "east";
    private string[] _keys = [];
    private int _writes;

    private protected override string Functions => """
        kv() { kubectl kv "$1" "$2" --namespace $SPACE "${@:3}"; }
        keys() { echo "keys:" $(kv ctl $1 get --prefix /k/ --keys-only); }
        """;

    private ScenarioCluster Serving => _sites[_serving];

    private IEnumerable<ScenarioCluster> Others => _sites.Values.Where(each => each.Name != _serving);

    private protected async Task RunAllTasksAsync(int seed)
    {
        _random = new Random(seed);
        Func<Task>[] tasks =
        [
            UndoAsync, RestoreInPlaceAsync, RestoreIntoCopyAsync, ReinstallAsync, () => AddStandbyAsync("north"),
            SwitchOverAsync, ForcePromotionAsync,
        ];
        _random.Shuffle(tasks);
        await using MinioBucket minio = await StartBucketAsync();
        _sites["east"] = await CreateSourceAsync(minio);
        try
        {
            await Serving.UntilAsync("be ready", ScenarioCluster.IsReady, Patience);
            await WriteAsync();
            await AddStandbyAsync("west");
            foreach (Func<Task> task in tasks)
            {
                await WriteAsync();
                await task();
                await FollowAdviceAsync();
                Assert.Equal(Describe(_keys), await RunAsync($"keys {_serving}"));
            }
        }
        finally
        {
            await AllowDeletionAsync();
            foreach (ScenarioCluster site in _sites.Values)
                await site.DisposeAsync();
        }
    }

    private static string Describe(IEnumerable<string> keys) =>
        string.Join(' ', keys.Order(StringComparer.Ordinal).Prepend("keys:"));

    private async Task UndoAsync()
    {
        Moment moment = ChooseMoment();
        await PluginAsync($"undo {_serving} --prefix /k/ --delete-new --to {moment.Revision} --yes");
        _keys = moment.Keys;
    }

    private async Task RestoreInPlaceAsync()
    {
        Moment moment = ChooseMoment();
        string plan = await PluginAsync($"restore {_serving} --to {moment.Revision} --yes");
        Assert.Contains("kubectl kv standby again", Regex.Replace(plan, @"\s+", " "), Ordinal);
        _keys = moment.Keys;
        await UntilStandbysSayAsync(Reasons.SourceRestored);
    }

    private async Task RestoreIntoCopyAsync()
    {
        Moment moment = ChooseMoment();
        await PluginAsync($"restore {_serving} --to {moment.Revision} --into copy --yes");
        Assert.Equal(Describe(moment.Keys), await RunAsync("keys copy"));
        await RunAsync("here delete kvc copy", "here delete pvc --selector kvoperator.io/cluster=copy");
    }

    /// <summary>Deletes the serving cluster with its volumes, and applies its manifest again.</summary>
    private async Task ReinstallAsync()
    {
        await UntilArchivedAsync();
        await AllowDeletionAsync();
        await RunAsync(
            $"here get kvc {_serving} -o json | jq '{{ apiVersion, kind, metadata: {{ name: .metadata.name }}, spec }}"
            + " | del(.spec.standby)' > $HOME/manifest",
            $"here delete kvc {_serving}",
            $"here delete pvc --selector kvoperator.io/cluster={_serving}",
            "here create -f $HOME/manifest");
        V1KvCluster waiting = await Serving.UntilAsync(
            "find its earlier life",
            now => now.Status.Problems?.Any(each => each.Reason == Reasons.EarlierLife) == true,
            Patience);
        Assert.Empty(Serving.Pods);

        Match advice = Regex.Match(waiting.Status.Message!, @"kubectl kv restore .*--timeline \d+");
        Assert.True(advice.Success, waiting.Status.Message);
        await RunAllAsync($"{advice.Value} --yes");
        await UntilStandbysSayAsync(Reasons.SourceRebuilt);

        // The new manifest no longer names the archive of the site that this one once took over from.
        _past.RemoveAll(each => each.Site != _serving);
    }

    private Task<string> AddStandbyAsync(string name)
    {
        _sites[name] = new ScenarioCluster(Site, name);
        return PluginAsync($"standby {_serving} --to-cluster {name} --yes");
    }

    /// <summary>Switches over while one member of the source does not answer.</summary>
    private async Task SwitchOverAsync()
    {
        string standby = ChooseStandby();
        string member = Serving.Pods[_random.Next(Serving.Pods.Count)].Metadata.Name;
        await Serving.SuspendAsync(member);
        await PluginAsync($"switchover {_serving} --to-cluster {standby} --yes");
        await TakeOverAsync(standby);
    }

    private async Task ForcePromotionAsync()
    {
        string standby = ChooseStandby();
        long last = await ReadRevisionAsync();
        await _sites[standby].UntilAsync("have the last write", now => now.Status.Standby?.Revision >= last, Patience);
        string said = await PluginAsync($"promote {standby} --force --yes");
        Assert.Contains("Move the clients", said, Ordinal);
        await TakeOverAsync(standby);
    }

    private async Task TakeOverAsync(string promoted)
    {
        ScenarioCluster replaced = Serving;
        _serving = promoted;
        _past.RemoveAll(each => each.Site != replaced.Name);
        await SwitchoverScenarios.UntilStoppedAsync(replaced, Patience);
        await UntilStandbysSayAsync(Reasons.SourceReplaced, except: replaced);
    }

    private async Task UntilStandbysSayAsync(string reason, ScenarioCluster? except = null)
    {
        foreach (ScenarioCluster standby in Others.Where(each => each != except))
        {
            await standby.UntilAsync(
                $"report {reason}",
                now => now.Status.Conditions!.Count(each => each.Reason == reason && each.Status == "False") >= 2);
        }
    }

    /// <summary>Makes each other site a standby of the serving one, if its status says to do so.</summary>
    private async Task FollowAdviceAsync()
    {
        V1KvCluster source = await Serving.UntilAsync("be ready", ScenarioCluster.IsReady, Patience);
        foreach (ScenarioCluster other in Others)
        {
            Assert.Empty(other.Serving());
            if ((await other.GetAsync()).Status.Standby?.SourceId == source.Status.ClusterId)
                continue;
            string status = await PluginAsync($"status {other.Name} || true");
            Assert.Contains("kubectl kv standby", status, Ordinal);
            Assert.DoesNotContain("--force", status, Ordinal);
            await PluginAsync($"standby {_serving} --to-cluster {other.Name} --yes");
            Assert.Equal(source.Status.ClusterId, (await other.GetAsync()).Status.Standby?.SourceId);
        }
    }

    /// <summary>Writes a new key once the archive has begun the cluster's timeline, so that the state is restorable.
    /// </summary>
    private async Task WriteAsync()
    {
        await UntilArchivedAsync();
        string key = $"/k/{++_writes}";
        await RunAsync($"kv ctl {_serving} put {key} value");
        _keys = [.. _keys, key];
        _past.Add(new Moment(_serving, await ReadRevisionAsync(), _keys));
    }

    private async Task UntilArchivedAsync()
    {
        long last = await ReadRevisionAsync();
        await Serving.UntilAsync("archive its last write", now => now.Status.Archive?.UntilRevision >= last, Patience);
    }

    private async Task<long> ReadRevisionAsync() => long.Parse(
        await RunAsync($"kv ctl {_serving} get any --write-out json | jq .header.revision"), provider: null);

    /// <summary>Chooses an earlier state than the present one, and prefers one from before the last promotion.
    /// </summary>
    private Moment ChooseMoment()
    {
        Moment[] elsewhere = [.. _past.Where(each => each.Site != _serving)];
        Moment[] choices = elsewhere.Length > 0 ? elsewhere : [.. _past.SkipLast(1)];
        return choices[_random.Next(choices.Length)];
    }

    private string ChooseStandby() => _random.GetItems([.. Others.Select(each => each.Name)], 1)[0];

    private async Task<string> PluginAsync(string command)
    {
        string shown = await RunAllAsync($"{{ kv {command}; }} 2>&1");
        output.WriteLine($"{TimeProvider.System.GetUtcNow():T} $ kubectl kv {command}\n{shown}");
        return shown;
    }

    /// <param name="Site">The cluster that served at that moment.</param>
    private sealed record Moment(string Site, long Revision, string[] Keys);
}
