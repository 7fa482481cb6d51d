using System.Net;
using System.Text.RegularExpressions;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.StatusPage;

namespace Kv.Operator.Tests.StatusPage;

/// <summary>Tests the rendered HTML.</summary>
public sealed partial class PageTests
{
    private static readonly string[] WithoutEnd = ["meta", "link", "br", "path", "circle"];

    public static TheoryData<string> Scenes => [.. PageSamples.All.Keys];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_data_counts_as_checked_once_every_member_has_checked_it(bool hasSecond)
    {
        PageData data = PageSamples.All.Values.First(each => each.Data.Clusters is [{ Status: not null }]).Data;
        V1KvCluster cluster = KubernetesJson.Clone(data.Clusters[0]);
        cluster.Status.Members =
        [
            new() { Name = "a-0", CheckedAt = DateTime.UnixEpoch },
            new() { Name = "a-1", CheckedAt = hasSecond ? DateTime.UnixEpoch : null },
        ];

        Assert.Equal(hasSecond ? 1 : 0, Count(Write(data with { Clusters = [cluster] }), "Data checked"));
    }

    [Fact]
    public void A_busy_cluster_keeps_its_last_ten_events_and_displaces_no_others()
    {
        var events = new RecentEvents();
        events.Add(PageSamples.Event("quiet", 0));
        for (int member = 0; member < 5000; member++)
            events.Add(PageSamples.Event("busy", member));

        Assert.Equal(
            Enumerable.Range(1, 10).Select(age => PageSamples.Event("busy", 5000 - age).Note),
            events.List().SkipLast(1).Select(each => each.Note));
        Assert.Equal("quiet", events.List()[^1].Regarding.Uid);
    }

    /// <summary>The browser tests render and screenshot each sample, so this gives them every state.</summary>
    [Fact]
    public void Every_state_has_a_scene_of_its_own()
    {
        IEnumerable<ClusterState> shown = PageSamples.All.Values.Select(each => each.Data.Clusters)
            .Where(clusters => clusters.Count == 1).Select(clusters => ClusterStates.Of(clusters[0]));

        Assert.Equal(Enum.GetValues<ClusterState>(), shown.Distinct().Order());
    }

    [Theory]
    [MemberData(nameof(Scenes))]
    public void Each_scene_renders_well_formed_HTML_with_unique_ids(string name)
    {
        (PageData data, string says) = PageSamples.All[name];
        string html = Write(data);

        Assert.Contains(says, WebUtility.HtmlDecode(html), StringComparison.Ordinal);
        Assert.Empty(Unclosed(html));
        string[] ids = [.. Ids().Matches(html).Select(match => match.Groups[1].Value)];
        Assert.Equal(ids.Distinct(), ids);
    }

    [Theory]
    [MemberData(nameof(Scenes))]
    public void Tables_have_a_caption_and_heads_for_columns_and_rows(string name)
    {
        string html = Write(PageSamples.All[name].Data);

        int tables = Count(html, "<table>");
        Assert.Equal(tables, Count(html, "<caption>"));
        Assert.Equal(tables, Count(html, "<thead>"));
        Assert.Equal(Count(html, "<tr>") - tables, Count(html, """<th scope="row">"""));
        Assert.Equal(Count(html, "<th "), Count(html, """<th scope=" """.Trim()));
    }

    /// <summary>Every string of the hostile cluster must be escaped, and truncated if it is too long.</summary>
    [Fact]
    public void Text_of_objects_never_becomes_markup()
    {
        string html = Write(PageSamples.All["hostile"].Data);

        Assert.DoesNotContain("<img", html, StringComparison.OrdinalIgnoreCase);
        Assert.Equal(1, Count(html, "<script"));
        Assert.Equal(1, Count(html, "<style"));
        Assert.DoesNotContain("\"'>", html, StringComparison.Ordinal);
        Assert.Contains("&quot;&#39;&gt;&lt;img src=x", html, StringComparison.Ordinal);
        Assert.DoesNotContain(new string('x', Markup.Builder.TextMax), html, StringComparison.Ordinal);
    }

    [Fact]
    public void Text_of_objects_keeps_its_lines_but_no_other_control_character()
    {
        string planted = "a\e[2J\u202Eb\nc";

        Assert.Equal("a [2J b\nc", Markup.Of($"{planted}").ToString());
    }

    [Fact]
    public void The_current_action_and_its_reason_are_shown()
    {
        string degraded = Write(PageSamples.All["degraded"].Data);
        string upgrade = Write(PageSamples.All["upgrade"].Data);
        string adoption = Write(PageSamples.All["adoption"].Data);

        Assert.Contains("<strong>Repairing</strong>", degraded, StringComparison.Ordinal);
        Assert.Contains("Waiting for demo-2 to recover.", degraded, StringComparison.Ordinal);
        Assert.Contains("<code>MemberDown</code>", degraded, StringComparison.Ordinal);
        Assert.Contains("Alarm NoSpace", degraded, StringComparison.Ordinal);
        Assert.Contains("1 of 3 members", upgrade, StringComparison.Ordinal);
        Assert.Contains("AwaitingFinalize", adoption, StringComparison.Ordinal);
        Assert.Contains("http://old-1.example:2380", adoption, StringComparison.Ordinal);
    }

    [Fact]
    public void A_snapshot_under_way_comes_first_and_others_of_the_namespace_are_not_shown()
    {
        PageData data = PageSamples.All["snapshot"].Data;
        V1KvSnapshot foreign = PageSamples.Running("another");
        string html = Write(data with { Snapshots = [foreign, .. data.Snapshots] });

        string[] rows = [.. Rows().Matches(html).Select(match => match.Groups[1].Value)];
        Assert.Equal(["nightly-8", "nightly-7", "nightly-6"], rows.Where(row => row.StartsWith('n')));
        Assert.Contains("431 MiB", html, StringComparison.Ordinal);
        Assert.Contains("no space left on device", html, StringComparison.Ordinal);
    }

    [Fact]
    public void Unhealthy_clusters_come_first_and_the_overflow_is_counted()
    {
        V1KvCluster[] clusters =
        [
            .. Enumerable.Range(0, PageView.ClustersMax + 5).Select(number => PageSamples.Healthy($"a{number}")),
            PageSamples.WithoutQuorum(PageSamples.Healthy("z")),
        ];
        var view = PageView.Of(new PageData { Clusters = clusters });

        Assert.Equal("data/z", view.Parts[1].Id);
        Assert.Equal(PageView.ClustersMax + 1, view.Parts.Count);
        Assert.Contains("6 more not shown", view.Write().ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_most_urgent_clusters_come_first_and_each_of_several_clusters_starts_as_one_row()
    {
        var view = PageView.Of(PageSamples.All["fifty"].Data);

        Assert.Equal(
            ["sessions", "zone-locks", "demo", "typo", "unlucky", "wiki", "control-plane", "staging", "tenant-10"],
            view.Parts.Skip(1).Take(9).Select(part => part.Id["data/".Length..]));
        Assert.DoesNotMatch("<details[^>]* open", view.Write().ToString());
        Assert.Contains("50 clusters, 6 with problems.", $"{view.Parts[0].Element}", StringComparison.Ordinal);
    }

    [Fact]
    public void A_chart_starts_at_zero_and_has_a_gap_where_nothing_was_measured()
    {
        DateTimeOffset start = DateTimeOffset.UnixEpoch;
        string html = HistoryCharts.Write(
        [
            new(start, 0, null, null), new(start.AddMinutes(1), 512, 0, null), new(start.AddMinutes(30), 1024, 0, null),
        ]).ToString();

        Assert.Contains("d=\"M120 45h0L124 24M240 3h0\"", html, StringComparison.Ordinal);
        Assert.Contains("d=\"M124 45h0M240 45h0\"", html, StringComparison.Ordinal);
        Assert.Contains("not measured yet", html, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, "Measuring began <time")]
    [InlineData(20, "Measuring began <time")]
    [InlineData(55, "The charts show the last hour.")]
    public void The_charts_claim_only_the_time_that_was_measured(int samples, string period)
    {
        string html = $"{HistoryCharts.Write(PageSamples.Hour()[^samples..])}";

        Assert.Contains(period, html, StringComparison.Ordinal);
        Assert.Equal(samples == 55 ? 1 : 0, Count(html, "last hour"));
    }

    [Fact]
    public void The_page_shows_loading_until_the_caches_are_synced()
    {
        string html = Write(new PageData { AreCachesFilled = false });

        Assert.Contains("is still loading", html, StringComparison.Ordinal);
        Assert.DoesNotContain("There are no clusters yet", html, StringComparison.Ordinal);
    }

    [Fact]
    public void The_hash_of_a_part_changes_only_with_its_content()
    {
        var before = PageView.Of(PageSamples.Of(PageSamples.Healthy("demo")));
        var same = PageView.Of(PageSamples.Of(PageSamples.Healthy("demo")));
        var after = PageView.Of(PageSamples.Of(PageSamples.Degraded(PageSamples.Healthy("demo"))));

        Assert.Equal(before.Parts.Select(part => part.Hash), same.Parts.Select(part => part.Hash));
        Assert.NotEqual(before.Parts[1].Hash, after.Parts[1].Hash);
    }

    private static string Write(PageData data) => PageView.Of(data).Write().ToString();

    private static int Count(string html, string part) => html.Split(part).Length - 1;

    /// <summary>Finds unclosed or wrongly nested elements.</summary>
    private static List<string> Unclosed(string html)
    {
        string body = Assets().Replace(html, "");
        var open = new Stack<string>();
        var faults = new List<string>();
        foreach (Match match in Tags().Matches(body))
        {
            string name = match.Groups[2].Value;
            if (match.Groups[1].Value == "/")
            {
                if (!open.TryPop(out string? last) || last != name)
                    faults.Add($"</{name}> after <{last}>");
            }
            else if (!WithoutEnd.Contains(name))
            {
                open.Push(name);
            }
        }

        return [.. faults, .. open];
    }

    [GeneratedRegex("<(/?)([a-z][a-z0-9]*)")]
    private static partial Regex Tags();

    [GeneratedRegex(" id=\"([^\"]*)\"")]
    private static partial Regex Ids();

    [GeneratedRegex("<th scope=\"row\">([^<]*)")]
    private static partial Regex Rows();

    [GeneratedRegex("(?s)<(style|script)>.*?</(style|script)>")]
    private static partial Regex Assets();
}
