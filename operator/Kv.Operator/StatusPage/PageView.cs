using System.Security.Cryptography;
using System.Text;
using k8s.Models;
using Kv.Kubernetes.Events;
using Kv.Operator.Api;

namespace Kv.Operator.StatusPage;

/// <summary>The HTML of the status page, in sections that can be replaced individually: the summary and one per
/// cluster.</summary>
internal sealed class PageView
{
    /// <summary>The most clusters that the status page shows, which limits the size of the page and of each event
    /// stream. Clusters with problems are listed first, so the healthy clusters are the first to be left out.</summary>
    public const int ClustersMax = 200;

    private const string Summary = "summary";

    /// <summary>If an open page receives nothing for this long, it says that it may be out of date.</summary>
    public static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(15);

    private PageView(IReadOnlyList<Part> parts, bool isComplete) => (Parts, IsComplete) = (parts, isComplete);

    public IReadOnlyList<Part> Parts { get; }

    /// <summary>False while the operator is still loading the list of clusters.</summary>
    public bool IsComplete { get; }

    /// <summary>Renders the sections of the status page: a summary, and then one section for each cluster, the most
    /// urgent first. Only a limited number of clusters is shown.</summary>
    public static PageView Of(PageData data)
    {
        ILookup<(string, string), V1KvSnapshot> snapshots =
            data.Snapshots.ToLookup(snapshot => (snapshot.Namespace(), snapshot.Spec.Cluster));
        ILookup<string, RecordedEvent> events = data.Events.ToLookup(each => each.Regarding.Uid);
        ClusterRow[] rows =
        [
            .. data.Clusters.Select(each => new ClusterRow(each))
                .OrderBy(row => row.State)
                .ThenBy(row => row.Cluster.Namespace(), StringComparer.Ordinal)
                .ThenBy(row => row.Cluster.Name(), StringComparer.Ordinal).Take(ClustersMax),
        ];
        var summary = new SummarySection(data, rows.Length);
        return new PageView([new Part(Summary, "", summary.Write()), .. rows.Select(PartOf)], data.AreCachesFilled);

        Part PartOf(ClusterRow row)
        {
            V1KvCluster cluster = row.Cluster;
            var section = new ClusterSection(
                row,
                [.. snapshots[(cluster.Namespace(), cluster.Name())]],
                [.. events[cluster.Uid()]],
                data.History(cluster),
                isAlone: rows.Length == 1);
            return new Part(
                $"{cluster.Namespace()}/{cluster.Name()}",
                ClusterStates.TextOf(row.State),
                section.Write(data.Prefixes(cluster)));
        }
    }

    /// <summary>Renders the whole HTML document.</summary>
    public Markup Write() => Markup.Of(
        $"""
        <!DOCTYPE html>
        <html lang="en">
        <head>
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <meta name="color-scheme" content="light dark">
        <title>KvOperator</title>
        <link rel="icon" href="data:,">
        <noscript><meta http-equiv="refresh" content="10"></noscript>
        {PageAssets.Style}
        </head>
        <body>
        <header class="top"><h1>KvOperator</h1>
        <p id="live" data-silence-ms="{(long)SilenceMax.TotalMilliseconds}"></p></header>
        <p id="notice" role="alert"></p>
        <p id="news" class="unseen" role="status"></p>
        <main id="parts">
        {Parts.Select(part => part.Element)}</main>
        <footer><p>For the same answer in a terminal, run <code>kubectl kv status -A</code>.</p></footer>
        {PageAssets.Script}
        </body>
        </html>

        """);

    /// <summary>A section of the status page that the browser can replace without reloading the rest.</summary>
    internal sealed class Part
    {
        private const int HashBytes = 9;

        /// <summary>Wraps a section's HTML in an element that has the section's ID and a hash of its content, by which
        /// the page's script finds and updates changed sections.</summary>
        /// <param name="id">Identifies the section each time the status page is built.</param>
        /// <param name="news">A text that screen readers announce whenever the text changes. The text may be
        /// empty.</param>
        /// <param name="inner">The content.</param>
        public Part(string id, string news, Markup inner)
        {
            Id = id;
            byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes(inner.ToString()));
            Hash = Convert.ToBase64String(hash.AsSpan(0, HashBytes));
            Element = Markup.Of(
                $"""
                <div class="part" data-part="{id}" data-mark="{Hash}" data-news="{news}">
                {inner}</div>

                """);
        }

        public string Id { get; }

        /// <summary>A hash of the section's HTML, by which an event stream and the page's script detect that the
        /// section has changed.</summary>
        public string Hash { get; }

        public Markup Element { get; }
    }
}
