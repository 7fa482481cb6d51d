using System.CommandLine;
using System.Globalization;
using System.Text;
using Kv.Backup;
using Kv.Ctl.Formats;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The commands that look at a folder of snapshots. They need no cluster.</summary>
/// <param name="formats">Null in kv-node.</param>
internal sealed class CatalogCommands(JobCommand job, IBackupFormats? formats)
{
    // The kubelet keeps 4096 bytes of a termination message, and 12 KiB for all containers of a pod together.
    private const int PageBytesMax = 3000;
    private const int PageEntriesMax = 16;

    private readonly StoreOptions _store = new();

    private readonly Option<string> _folder = new("--in")
    {
        Description = $"the folder, with its subfolders: {StoreLocation.Forms}",
        Required = true,
    };

    public Command Latest()
    {
        var before = new Option<DateTimeOffset?>("--before")
        {
            Description = "ignore snapshots written at or after this time, such as 2026-01-31T12:00:00Z",
        };
        var command = new Command("latest", "Counts the snapshots in a folder and prints the newest")
        {
            _folder, before,
        };
        return job.Define(_store.AddTo(command), async (parsed, cancellationToken) =>
        {
            using IObjectStore store = Open(parsed, out string folder);
            return SnapshotJson.Of(
                await LatestSnapshot.FindAsync(store, folder, parsed.GetValue(before), cancellationToken));
        });
    }

    /// <param name="print">Prints a table in the format that the user chose, and returns the exit code.</param>
    public Command List(Func<ParseResult, ResultTable, int> print)
    {
        var after = new Option<string?>("--after") { Description = "list only paths that sort after this one" };
        var asOf = new AsOfOption();
        var command = new Command("list", "Lists the snapshots in a folder; with --message-file, one page of JSON")
        {
            _folder, after, asOf,
        };
        return job.DefineWithExit(_store.AddTo(command), (parsed, token) =>
        {
            var folder = StoreLocation.OfFolder(parsed.GetRequiredValue(_folder));
            return asOf.ReadAsync(parsed, folder, _store, formats, each => ListAsync(parsed, each, folder.Key, token));
        });

        async Task<int> ListAsync(ParseResult parsed, IObjectStore store, string folder, CancellationToken token)
        {
            var catalog = new SnapshotCatalog(store, folder);
            bool isPaged = parsed.GetValue(job.MessageFile) is not null;
            IReadOnlyList<CatalogEntry> entries = await catalog.ListAsync(
                parsed.GetValue(after) ?? "", isPaged ? PageEntriesMax + 1 : int.MaxValue, token);
            if (isPaged)
                return await job.ReportAsync(parsed, PageOf(entries));
            if (entries.Count == 0)
                await job.Error.WriteLineAsync($"found no snapshots in {store.UrlOf(folder)}", CancellationToken.None);
            CatalogEntry? newest = entries.Max(Comparer<CatalogEntry>.Create(CatalogEntry.CompareByAge));
            if (parsed.GetValue(after) is null) // A part of the folder may lack the newest snapshot.
                await catalog.FindLaterChangeAsync(newest, clusterId: null, token);
            AsOfOption.Warn(store, job.Error);
            return print(parsed, TableOf(store, folder, entries));
        }
    }

    public Command Check()
    {
        var command = new Command("check", "Tests the rights to list, write, read and delete in a folder") { _folder };
        return job.Define(_store.AddTo(command), async (parsed, cancellationToken) =>
        {
            using IObjectStore store = Open(parsed, out string folder);
            AccessCheck check = await AccessCheck.RunAsync(store, folder, cancellationToken);

            // With --message-file, missing rights are a result and not an error: the operator decides which it needs.
            return check.Missing().Any() && parsed.GetValue(job.MessageFile) is null
                ? throw new CommandFailedException($"the credentials lack {string.Join("; ", check.Missing())}")
                : SnapshotJson.Of(check);
        });
    }

    private static string PageOf(IReadOnlyList<CatalogEntry> entries)
    {
        for (int count = Math.Min(entries.Count, PageEntriesMax); ; count--)
        {
            string page = SnapshotJson.Of(new CatalogPage([.. entries.Take(count)], More: count < entries.Count));
            if (count <= 1 || Encoding.UTF8.GetByteCount(page) <= PageBytesMax)
                return page;
        }
    }

    private static ResultTable TableOf(IObjectStore store, string folder, IEnumerable<CatalogEntry> entries) => new(
        [
            new("cluster", "Cluster", "cluster"), new("cluster ID", "Cluster ID", "clusterId"),
            new("time", "Time", "time"), new("revision", "Revision", "revision"), new("size", "Size", "size"),
            new("state", "State", "state"), new("location", "Location", "location"),
        ],
        [
            .. entries.OrderBy(entry => ClusterOf(folder, entry), StringComparer.Ordinal)
                .ThenBy(entry => entry, Comparer<CatalogEntry>.Create(CatalogEntry.CompareByAge))
                .Select(entry => new Cell[]
                {
                    new(ClusterOf(folder, entry)), new(entry.ClusterId ?? ""),
                    new(entry.Time.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture)),
                    new(entry.Revision ?? 0, entry.Revision is null ? "" : null), new(entry.Size), new(entry.State),
                    new(store.UrlOf(folder + entry.Path)),
                }),
        ],
        IsList: true);

    // The operator stores snapshots as NAMESPACE/CLUSTER/[ID/]NAME, and on a volume without the namespace.
    private static string ClusterOf(string folder, CatalogEntry entry)
    {
        string[] folders = (folder + entry.Path).Split('/')[..^1];
        if (folders is [_, .., var last] && last.Length is > 12 and <= 16 && last.All(char.IsAsciiHexDigitLower))
            folders = folders[..^1];
        int depth = folder.AsSpan().Count('/');
        return string.Join('/', folders.TakeLast(Math.Max(1, folders.Length - depth)));
    }

    private IObjectStore Open(ParseResult parsed, out string folder)
    {
        var location = StoreLocation.OfFolder(parsed.GetRequiredValue(_folder));
        folder = location.Key;
        return location.Open(_store.Read(parsed, location), formats);
    }
}
