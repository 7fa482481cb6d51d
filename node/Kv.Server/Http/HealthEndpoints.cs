using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Primitives;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Http;

/// <summary>The HTTP health endpoints. <c>/health</c> checks alarms, the leader and a read. <c>/livez</c> fails if a
/// restart would help. <c>/readyz</c> fails if clients should not be sent to this member.
/// <code>
/// check               livez  readyz   fails when
/// serializable_read     x      x      this member cannot read its own store
/// linearizable_read            x      the cluster cannot confirm a read
/// data_corruption              x      a CORRUPT alarm is raised
/// non_learner                  x      this member is a learner
/// disk                         x      this member's disk is stalled, and another member leads
/// </code>
/// All three name a stalled disk, even if they succeed. A restart does not help a disk, and a stalled member that still
/// leads is the best that clients can get.
/// A member whose memory is full stays ready, because clients must reach it to delete and compact. It fails
/// <c>/health</c> and <c>/readyz/writable</c>, and <c>/readyz</c> adds a warning line.</summary>
public sealed class HealthEndpoints(INodeHealth node, HealthMetrics metrics, ILogger log)
{
    private const string Live = "livez";
    private const string Ready = "readyz";
    private const string SerializableRead = "serializable_read";
    private const string LinearizableRead = "linearizable_read";
    private const string DataCorruption = "data_corruption";
    private const string NonLearner = "non_learner";
    private const string Disk = "disk";
    private const string Writable = "writable";

    private static readonly string[] LiveChecks = [SerializableRead];
    private static readonly string[] ReadyChecks = [DataCorruption, SerializableRead, LinearizableRead, NonLearner];

    private bool IsLedByAnother => node.HasLeader && node.Raft is var raft && raft.Leader != raft.Id;

    /// <summary>Returns null if the path is not a health endpoint.</summary>
    public async ValueTask<PlainResponse?> TryAnswerAsync(PlainRequest request, CancellationToken cancellationToken) =>
        request.Path.Split('/') switch
        {
            ["", "health"] => await AnswerHealthAsync(request, cancellationToken),
            ["", Live] => await AnswerChecksAsync(request, Live, LiveChecks, cancellationToken),
            ["", Ready] => await AnswerChecksAsync(request, Ready, ReadyChecks, cancellationToken),
            ["", Live, var check] when LiveChecks.Contains(check) =>
                await AnswerChecksAsync(request, Live, [check], cancellationToken),
            ["", Ready, var check] when check == Writable || ReadyChecks.Contains(check) =>
                await AnswerChecksAsync(request, Ready, [check], cancellationToken),
            _ => null,
        };

    private async ValueTask<PlainResponse> AnswerHealthAsync(PlainRequest request, CancellationToken cancellationToken)
    {
        if (request.Method != "GET")
            return PlainResponse.OnlyGet();

        string[] excluded = [.. request.Query("exclude").OfType<string>()];
        bool isSerializable = request.Query("serializable") is ["true", ..];
        string? stall = node.DiskStall;
        bool isDiskFailing = stall is not null && !isSerializable && IsLedByAnother && !excluded.Contains(Disk);
        string reason = isDiskFailing ? "" : await FindReasonAsync(excluded, isSerializable, cancellationToken);
        bool isHealthy = reason.Length == 0 && !isDiskFailing;
        if (stall is not null)
            reason += $"{(reason.Length > 0 ? "; " : "")}DISK STALLED: {stall}";
        (isHealthy ? metrics.Healthy : metrics.Unhealthy).Increment();
        string word = isHealthy ? "true" : "false";
        string text = JsonEncodedText.Encode(reason, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).ToString();
        string body = $$"""{"health":"{{word}}","reason":"{{text}}"}""";
        if (isHealthy)
            return PlainResponse.Of(200, PlainResponse.Text, body);

        Log.HealthFailed(log, request.Path, 503, reason);
        return PlainResponse.Refuse(503, body);
    }

    /// <summary>Returns the reason why the node is unhealthy, or an empty string.</summary>
    private async ValueTask<string> FindReasonAsync(
        string[] excluded, bool isSerializable, CancellationToken cancellationToken)
    {
        if (node.Alarms.FirstOrDefault(alarm => !excluded.Contains(alarm)) is { } raised)
            return $"ALARM {raised}";

        // Liveness probes exclude NOSPACE or ask for a serializable check. A restart would not free the memory.
        if (node.WriteError is not null && !isSerializable && !excluded.Contains("NOSPACE"))
            return "MEMORY FULL";
        if (!isSerializable && !node.HasLeader)
            return "RAFT NO LEADER";
        string? error = await node.TryReadAsync(!isSerializable, cancellationToken);
        return error is null ? "" : $"RANGE ERROR:{error}";
    }

    private async ValueTask<PlainResponse> AnswerChecksAsync(
        PlainRequest request, string type, string[] checks, CancellationToken cancellationToken)
    {
        if (request.Method != "GET")
            return PlainResponse.OnlyGet();

        string[] excluded = checks.Length == 1 ? [] : [.. request.Query("exclude").OfType<string>()];
        var lines = new StringBuilder();
        string? stall = excluded.Contains(Disk) ? null : node.DiskStall;
        if (stall is not null && ReferenceEquals(checks, ReadyChecks) && IsLedByAnother)
            return RefuseForDisk(request, stall);

        string warning = stall is null ? "" : $"[!]{Disk} stalled: {stall}\n";
        bool areAllGood = true;
        foreach (string check in checks.Except(excluded))
        {
            string? error = await RunAsync(check, cancellationToken);
            metrics.CountCheck(type, check, isGood: error is null);
            areAllGood &= error is null;
            lines.Append(error is null ? $"[+]{check} ok\n" : $"[-]{check} failed: {error}\n");
        }

        lines.Append(warning);
        if (!areAllGood)
        {
            Log.HealthFailed(log, request.Path, 503, lines.ToString());
            return PlainResponse.Refuse(503, lines.ToString());
        }

        bool isVerbose = request.Query("verbose").Count > 0;
        string full = checks == ReadyChecks && node.WriteError is { } cause ? $"[!]{Writable} failed: {cause}\n" : "";
        return PlainResponse.Of(200, PlainResponse.Text, $"{(isVerbose ? lines : warning)}{full}ok\n")
            .With("X-Content-Type-Options", "nosniff");
    }

    // The other checks are skipped, because a linearizable read would wait for the disk until the probe times out.
    private PlainResponse RefuseForDisk(PlainRequest request, string stall)
    {
        string line = $"[-]{Disk} failed: {stall}\n";
        Log.HealthFailed(log, request.Path, 503, line);
        return PlainResponse.Refuse(503, line);
    }

    /// <summary>Runs one check and returns its error, or null if it passes.</summary>
    private async ValueTask<string?> RunAsync(string check, CancellationToken cancellationToken) => check switch
    {
        Writable => node.WriteError,
        NonLearner => node.IsLearner ? "not supported for learner" : null,
        DataCorruption => node.Alarms.Contains("CORRUPT") ? "alarm activated: CORRUPT" : null,
        _ => await node.TryReadAsync(check == LinearizableRead, cancellationToken),
    };
}
