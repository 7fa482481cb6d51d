using System.Buffers.Binary;
using System.CommandLine;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Kv.Backup;
using Kv.Client.Tls;
using Kv.Files;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The <c>archive run</c> command, which archives a cluster's log until it is stopped.</summary>
internal sealed class ArchiveRunCommand(JobCommand job, IBackupFormats? formats)
{
    private readonly ClusterOptions _cluster = new();
    private readonly StoreOptions _store = new();
    private readonly EncodingOptions _encoding = new(formats);

    private readonly Option<string> _to = new("--to")
    {
        Description = $"the archive's folder, for this cluster alone: {StoreLocation.Forms}",
        Required = true,
    };

    private readonly Option<string> _interval = Text("--interval", "10s", "how often new entries are stored");
    private readonly Option<string> _keep = Text("--keep-for", "168h", "how far back a restore must be possible");
    private readonly Option<string> _bases = Text("--base-interval", "24h", "how often a snapshot is taken as a base");
    private readonly Option<string> _listen = Text("--listen", "", "IP:PORT at which to serve /status and /metrics");

    private readonly Option<string> _failing = Text(
        "--exit-after-failing", "", "exit if nothing can be stored for this long (default: never)");

    private readonly Option<string> _scratch = Text(
        "--scratch", Path.GetTempPath(), "directory for the notes of a base's verification");

    private readonly Option<string?> _held = new("--held-log-bytes")
    {
        Description = "the most log that each member keeps while it is not archived (default: 1073741824)",
    };

    private readonly Option<string?> _owner = new("--owner")
    {
        Description = "a name that stays when the cluster is restored; retention then covers its earlier timelines",
    };

    public Command Build()
    {
        var command = new ServiceCommand("run", "Archives the log of a running cluster until it is stopped")
        {
            _to, _interval, _keep, _bases, _held, _owner, _listen, _failing, _scratch, _encoding.Compress,
            _encoding.Recipients,
        };
        return job.DefineWithExit(_store.AddTo(_cluster.AddTo(command)), RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        // Yield the CPU to any member on the same machine. The members hold their log while the archiver is behind.
        ThreadPriorities.LowerProcessPriority();
        var options = new ArchiverOptions
        {
            Interval = ReadDuration(parsed, _interval, most: TimeSpan.FromHours(1)),
            KeepFor = ReadDuration(parsed, _keep),
            BaseInterval = ReadDuration(parsed, _bases),
            Owner = parsed.GetValue(_owner) is { Length: > 0 } owner ? owner : null,
            ClusterId = _cluster.Read(parsed).ClusterId is not 0 and var id ? $"{id:x}" : null,
            Formats = formats,
            Encoder = _encoding.CreateEncoder(parsed),
            Recipients = ArchiverOptions.JoinRecipients(_encoding.ReadRecipients(parsed)),
            Authorities = () => ReadAuthorities(_cluster.Read(parsed).CaFile),
            Log = job.Log.WriteLine,
        };
        var taking = new TakeOptions(_cluster.Read(parsed))
        {
            OwnerUid = "",
            Log = job.Log,
            ScratchFolder = parsed.GetRequiredValue(_scratch),
            NoteBytesMax = 8 << 20,
            Encoder = options.Encoder,
            Recipients = _encoding.ReadRecipients(parsed),
        };
        long held = TargetOptions.ReadNumber(parsed, _held, Replication.LogHolds.BytesMax) ?? (1L << 30);
        TimeSpan? failing = parsed.GetValue(_failing) is { Length: > 0 } ? ReadDuration(parsed, _failing) : null;
        var location = StoreLocation.OfFolder(parsed.GetRequiredValue(_to));
        StoreSettings settings = _store.Read(parsed, location);

        // Use few retries in the store: the archiver retries by itself, and reports the cause between attempts.
        using IObjectStore store = location.Open(settings with { RetryMax = 2 }, formats);
        var folder = new ArchiveFolder(store, location.Key);
        byte[] holder = SHA256.HashData(Encoding.UTF8.GetBytes($"{settings.Endpoint} {folder.Url}"));
        using var source = new RemoteCluster(taking, BinaryPrimitives.ReadUInt64LittleEndian(holder), held);
        using StatusPort? port = Listen(parsed.GetRequiredValue(_listen));
        await using var runner = new ArchiveRunner(folder, source, options) { FailureLimit = failing };
        string? Page(string path) => path switch
        {
            "/status" => SnapshotJson.Of(runner.Status) + "\n",
            "/metrics" => runner.Status.ToMetrics(),
            _ => null,
        };
        await using ITimer collecting = CollectGarbageEachMinute();
        await runner.RunAsync(port is null ? null : token => port.ServeAsync(Page, token), cancellationToken);
        return 0;
    }

    // The runtime would let segments, closed connections and the buffers of past bases pile up for an hour. The heap is
    // small, and no client notices a pause.
    private static ITimer CollectGarbageEachMinute() => TimeProvider.System.CreateTimer(
        static _ => FreeMemory.ReturnAll(),
        state: null,
        TimeSpan.FromMinutes(1),
        TimeSpan.FromMinutes(1));

    private static string? ReadAuthorities(string? file) => file is not null && UserFile.Exists(file)
        ? string.Join(',', Thumbprints.Of(UserFile.ReadText(file)))
        : null;

    internal static StatusPort? Listen(string address) => address switch
    {
        "" => null,

        // The operator writes a pod's address as it is, and so an IPv6 address may lack its brackets.
        _ when address.LastIndexOf(':') is > 0 and var colon
            && IPAddress.TryParse(address.AsSpan(0, colon), out IPAddress? host)
            && ushort.TryParse(address.AsSpan(colon + 1), out ushort port) =>
            new StatusPort(new IPEndPoint(host, port)),
        _ => throw new CommandFailedException($"--listen must be IP:PORT, not '{address}'"),
    };

    private static TimeSpan ReadDuration(ParseResult parsed, Option<string> option, TimeSpan? most = null)
    {
        string text = parsed.GetRequiredValue(option);
        most ??= TimeSpan.FromDays(36_500);
        return TimeText.ParseSpan(text) is { TotalSeconds: >= 1 } duration && duration <= most
            ? duration
            : throw new CommandFailedException(
                $"{option.Name} must be a duration from 1s to {most.Value.TotalHours}h, not '{text}'");
    }

    private static Option<string> Text(string name, string value, string description) =>
        new(name) { Description = description, DefaultValueFactory = _ => value };
}
