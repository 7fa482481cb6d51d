using System.Text.Json;
using Kv.Operator.Api;
using Kv.Operator.StatusPage;
using Kv.Operator.Tests.Kubernetes;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.StatusPage;

/// <summary>Tests in Chromium that a page which stays open says when it is out of date, and keeps the reader's
/// place.</summary>
[OutsideGate("PageTests and StreamTests check the status page without a browser.")]
public sealed class OpenPageTests(Browser browser) : IClassFixture<Browser>
{
    private const int Desktop = 1180;
    private const int Phone = 360;
    private const string IsLive = "document.getElementById('live').textContent === 'Live'";
    private const string HasNotice = "document.getElementById('notice').textContent !== ''";
    private const string Row = "document.getElementById('c-data.m-body')";
    private const string Table = "document.getElementById('c-data.m-members')";
    private const string Badge = $"{Row}.querySelector('.badge')";

    /// <summary>Opens the row of the cluster m as a click does, and scrolls to its members.</summary>
    private const string ReadMembers =
        $"{Row}.firstElementChild.focus(); {Row}.firstElementChild.click(); {Table}.scrollIntoView(); scrollBy(0, -9)";

    [Fact]
    public async Task A_silent_connection_brings_a_notice_into_view_until_data_arrives_again()
    {
        await using PageServer site = await PageServer.StartAsync(Fleet(PageSamples.Healthy("m")));
        await using var relay = new PageRelay(site.Address);
        await using BrowserTab tab = await OpenAsync(relay.Address, Desktop);
        await tab.EvaluateAsync(ReadMembers);
        string green = await TextAsync(tab, $"getComputedStyle({Badge}).color");

        relay.SetSilent(true);
        site.Show(Fleet(PageSamples.WithoutQuorum(PageSamples.Healthy("m"))));
        await tab.UntilAsync(HasNotice);

        Assert.Matches(
            @"may be out of date\. Its last update was at .*\d:\d\d:\d\d",
            await TextAsync(tab, "document.elementFromPoint(innerWidth / 2, 10).textContent"));
        Assert.Equal("Not live", await TextAsync(tab, "document.getElementById('live').textContent"));
        Assert.NotEqual(green, await TextAsync(tab, $"getComputedStyle({Badge}).color"));

        relay.SetSilent(false);
        await tab.UntilAsync($"{IsLive} && !({HasNotice}) && {Badge}.textContent === 'Act now'");
    }

    [Fact]
    public async Task A_connection_without_changes_stays_live()
    {
        await using PageServer site = await PageServer.StartAsync(Fleet(PageSamples.Healthy("m")));
        await using BrowserTab tab = await OpenAsync(site.Address, Desktop);

        // Each keep-alive event writes the word "Live" again.
        await tab.EvaluateAsync("window.openedAt = Date.now()");
        await tab.UntilAsync($"{HasNotice} || Date.now() - openedAt > {PageView.SilenceMax.TotalMilliseconds + 500}");

        Assert.True((bool?)await tab.EvaluateAsync(IsLive));
        Assert.Single(tab.Requests, request => request.EndsWith("/events", Ordinal));
    }

    [Theory]
    [InlineData(Desktop)]
    [InlineData(Phone)]
    public async Task A_table_stays_in_place_while_its_focused_row_changes_and_moves(int width)
    {
        await using PageServer site = await PageServer.StartAsync(Fleet(PageSamples.Healthy("m")));
        await using BrowserTab tab = await OpenAsync(site.Address, width);
        await tab.EvaluateAsync(ReadMembers);
        double top = await TopOfTableAsync(tab);

        (V1KvCluster Cluster, string Badge)[] steps =
        [
            (PageSamples.Upgrading(PageSamples.Healthy("m")), "In progress"),
            (PageSamples.Degraded(PageSamples.Healthy("m")), "Act today"),
            (PageSamples.Healthy("m"), "Healthy"),
        ];
        foreach ((V1KvCluster cluster, string badge) in steps)
        {
            site.Show(Fleet(cluster));
            await tab.UntilAsync($"{Badge}.textContent === '{badge}'");

            Assert.Equal(top, await TopOfTableAsync(tab), tolerance: 2);
            Assert.Equal("c-data.m-brief", await TextAsync(tab, "document.activeElement.id"));
        }
    }

    [Fact]
    public async Task A_restart_of_the_operator_keeps_the_clusters_the_open_row_and_the_scroll_position()
    {
        PageData data = Fleet(PageSamples.Healthy("m"));
        await using PageServer before = await PageServer.StartAsync(data with { History = _ => PageSamples.Hour() });
        await using PageServer after = await PageServer.StartAsync(new PageData { AreCachesFilled = false });
        await using var relay = new PageRelay(before.Address);
        await using BrowserTab tab = await OpenAsync(relay.Address, Desktop);
        await tab.EvaluateAsync(ReadMembers);
        double top = await TopOfTableAsync(tab);

        relay.SwitchTo(after.Address);
        await Soon.IsTrueAsync(() => after.Reads > 0);
        await tab.UntilAsync(HasNotice);
        Assert.Equal(top, await TopOfTableAsync(tab), tolerance: 2);

        // The new process has no samples yet, so the charts above the table disappear.
        after.Show(data);
        await tab.UntilAsync($"{IsLive} && !document.querySelector('.charts')");
        Assert.True((bool?)await tab.EvaluateAsync($"{Row}.open"));
        Assert.Equal(top, await TopOfTableAsync(tab), tolerance: 2);
    }

    [Fact]
    public async Task An_open_row_and_a_selection_survive_a_second_cluster_a_change_and_a_new_order()
    {
        await using PageServer site = await PageServer.StartAsync(PageSamples.Of(PageSamples.Healthy("m")));
        await using BrowserTab tab = await OpenAsync(site.Address, Desktop);
        await tab.EvaluateAsync($"getSelection().selectAllChildren({Row}.querySelector('dd code'))");

        V1KvCluster second = PageSamples.Healthy("a");
        site.Show(new PageData { Clusters = [second, PageSamples.Healthy("m")] });
        await tab.UntilAsync("document.getElementById('c-data.a')");
        site.Show(new PageData { Clusters = [second, PageSamples.Degraded(PageSamples.Healthy("m"))] });
        await tab.UntilAsync("document.getElementById('parts').children[1].dataset.part === 'data/m'");

        Assert.True((bool?)await tab.EvaluateAsync($"{Row}.open"));
        Assert.Equal("http://m.data.svc:2379", await TextAsync(tab, "getSelection().toString()"));
    }

    /// <summary>The script changes the page node by node, so a mistake in it would leave old text behind.</summary>
    [Fact]
    public async Task An_updated_page_equals_a_newly_loaded_one()
    {
        const string Shape = """
            (parts => {
              parts.querySelectorAll('time').forEach(time => time.replaceWith(time.dateTime));
              parts.querySelectorAll('details').forEach(details => details.open = false);
              return [...parts.children].map(part => part.outerHTML).join('');
            })
            """;
        await using PageServer site = await PageServer.StartAsync(new PageData());
        await using BrowserTab tab = await OpenAsync(site.Address, Desktop);
        foreach (string scene in new[] { "snapshot", "no-quorum", "full", "upgrade", "many", "hostile", "empty" })
        {
            PageData data = PageSamples.All[scene].Data;
            string marks = string.Join(',', PageView.Of(data).Parts.Select(part => part.Hash));
            site.Show(data);
            await tab.UntilAsync($"[...document.querySelectorAll('.part')].map(p => p.dataset.mark) == '{marks}'");

            string html = JsonSerializer.Serialize($"{PageView.Of(data).Write()}".Split("</head>")[1]);
            Assert.Equal(
                await TextAsync(tab, $"{Shape}(new DOMParser().parseFromString({html}, 'text/html').all.parts)"),
                await TextAsync(tab, $"{Shape}(document.all.parts.cloneNode(true))"));
        }
    }

    [Fact]
    public async Task More_tabs_load_than_a_browser_has_connections_and_a_tab_catches_up_when_it_is_shown()
    {
        await using PageServer site = await PageServer.StartAsync(PageSamples.Of(PageSamples.Healthy("m")));
        var tabs = new List<BrowserTab>();
        while (tabs.Count < 8)
            tabs.Add(await OpenAsync(site.Address, Desktop));
        await Soon.IsTrueAsync(() => site.Streams.Count == 1);

        site.Show(PageSamples.Of(PageSamples.Degraded(PageSamples.Healthy("m"))));
        await tabs[0].ShowAsync();
        await tabs[0].UntilAsync($"{IsLive} && {Badge}.textContent === 'Act today'");

        foreach (BrowserTab tab in tabs)
            await tab.DisposeAsync();
    }

    /// <summary>Puts a cluster named m between so many healthy clusters that the page scrolls.</summary>
    private static PageData Fleet(V1KvCluster cluster) => new()
    {
        Clusters = [cluster, .. "az".SelectMany(
            letter => Enumerable.Range(0, 25).Select(number => PageSamples.Healthy($"{letter}{number}")))],
    };

    private static async Task<string> TextAsync(BrowserTab tab, string expression) =>
        (string)(await tab.EvaluateAsync(expression))!;

    private static async Task<double> TopOfTableAsync(BrowserTab tab) =>
        (double)(await tab.EvaluateAsync($"{Table}.getBoundingClientRect().top"))!;

    private async Task<BrowserTab> OpenAsync(Uri address, int width)
    {
        BrowserTab tab = await browser.OpenAsync(width, height: 760, isDark: false);
        await tab.GoAsync(address);
        await tab.UntilAsync(IsLive);
        return tab;
    }
}
