using System.Collections.Concurrent;
using Etcdserverpb;
using Grpc.Core;
using Kv.Files;
using Kv.Grpc;
using Kv.Server.Configuration;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Kv.Server.Tokens;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Audit;

/// <summary>Decides which calls get a line in the audit log. The JSON API, locks and elections call the server
/// in-process, so their requests pass here too. Thread-safe, and it never waits for the output.</summary>
internal sealed partial class AuditLog(AuditQueue queue, AuditedKeys reads, Authorizer authorizer, TimeProvider time)
    : IDisposable
{
    private readonly ConcurrentDictionary<GrpcMethod, (string Name, bool IsWrite, bool IsAudited)> _methods = new();

    /// <summary>Returns null if the audit log is off.</summary>
    /// <exception cref="IOException">The output cannot be opened.</exception>
    public static AuditLog? Open(UsageSettings settings, Authorizer authorizer, Counter dropped, ILogger log)
    {
        if (settings.AuditOutput is not { } path)
            return null;
        try
        {
            ILogOutput output = path == UsageSettings.StandardOutput
                ? new DescriptorOutput(descriptor: 1, path)
                : new RotatingFile(path, settings.AuditRotation, TimeProvider.System);
            if (path != UsageSettings.StandardOutput && EndsWithinLine(path))
                output.Write(new LogLine(LogLevel.Information, [(byte)'\n']));
            var queue = new AuditQueue(output, dropped, TimeProvider.System)
            {
                Failed = fault => FailedToWrite(log, path, fault.Message),
                Abandoned = count => Abandoned(log, path, count),
            };
            return new AuditLog(queue, new AuditedKeys(settings.AuditedReads), authorizer, TimeProvider.System);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"--audit-log-output {path}: {fault.Message}", fault);
        }
    }

    public void OnRefused(GrpcCall call, GrpcMethod method, Status status) => Write(call, method, "refused", status);

    /// <summary>A stream can last for days, so its line is written with its first response.</summary>
    public void OnStreamStarted(GrpcCall call)
    {
        if (call.Called.Type == MethodType.ServerStreaming && IsAudited(call))
            Write(call, call.Called, "started", Status.DefaultSuccess);
    }

    public void OnEnded(GrpcCall call, Status status)
    {
        bool isUnary = call.Called.Type == MethodType.Unary;

        // A write can be applied although its response cannot be sent.
        if (status.StatusCode == StatusCode.OK || call.Request is KvRequest { Revision: > 0 })
        {
            if (isUnary && IsAudited(call))
                Write(call, call.Called, "ok", status);
        }
        else if (isUnary && IsWrite(call) && MayHaveBeenApplied(call, status))
        {
            Write(call, call.Called, "unknown", status);
        }
        else if (status.StatusCode != StatusCode.Cancelled || (isUnary && IsAudited(call)))
        {
            Write(call, call.Called, "refused", status);
        }
    }

    /// <summary>A watch is created or refused inside its stream.</summary>
    public void OnWatch(GrpcCall call, KeyRange keys, Status status)
    {
        bool isAllowed = status.StatusCode == StatusCode.OK;
        if (isAllowed && !reads.Overlap(keys))
            return;
        AuditLine line = Begin(call, call.Called, isAllowed ? "started" : "refused", status);
        AuditFields.AddKeys(line, keys);
        queue.Add(line.End());
    }

    public void Dispose() => queue.Dispose();

    [LoggerMessage(Level = LogLevel.Error, Message = "cannot write the audit log; its lines are dropped")]
    private static partial void FailedToWrite(ILogger log, string path, string reason);

    [LoggerMessage(Level = LogLevel.Error, Message = "stopped without writing the last lines of the audit log")]
    private static partial void Abandoned(ILogger log, string path, long dropped);

    // A crash can leave an incomplete last line, to which the next line must not be appended.
    private static bool EndsWithinLine(string path)
    {
        try
        {
            using FileStream file = UserFile.OpenRead(path);
            if (!file.CanSeek || file.Length == 0)
                return false;
            file.Seek(-1, SeekOrigin.End);
            return file.ReadByte() != '\n';
        }
        catch (IOException)
        {
            return false; // the member may be allowed only to write it
        }
    }

    // With these statuses, the call may have ended after its entry was proposed, but before it was applied.
    private static bool MayHaveBeenApplied(GrpcCall call, Status status) => call.Request is not null
        && status.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Cancelled;

    private static (string Name, bool IsWrite, bool IsAudited) Describe(GrpcMethod method)
    {
        string name = $"{method.Service.Split('.')[^1]}.{method.Name}";
        return (name, ApiMethods.IsWrite(method), name switch
        {
            "Lease.LeaseKeepAlive" or "LogFeed.Hold" => false, // frequent, and they only renew
            "Maintenance.Snapshot" or "LogFeed.Follow" or "Maintenance.Hash" or "Maintenance.HashKV" => true,
            _ => ApiMethods.IsWrite(method),
        });
    }

    private bool IsWrite(GrpcCall call) => _methods.GetOrAdd(call.Called, Describe).IsWrite
        && call.Request is not KvRequest { IsReadOnly: true };

    private bool IsAudited(GrpcCall call) => call.Request switch
    {
        KvRequest { IsReadOnly: true } read => reads.AreReadBy(read),
        AlarmRequest { Action: AlarmRequest.Types.AlarmAction.Get } => false,
        _ => _methods.GetOrAdd(call.Called, Describe).IsAudited,
    };

    private void Write(GrpcCall call, GrpcMethod method, string result, Status status)
    {
        AuditLine line = Begin(call, method, result, status);
        if (call.Request is KvRequest kv)
            new OperationWriter(line, reads, isRefused: result == "refused").Write(kv);
        else if (call.Request is { } message)
            AuditFields.AddRequest(line, message);
        AuditFields.AddResponse(line, call.Response);
        queue.Add(line.End());
    }

    private AuditLine Begin(GrpcCall call, GrpcMethod method, string result, Status status)
    {
        var line = AuditLine.Begin();
        line.Json.WriteString("ts"u8, time.GetUtcNow().UtcDateTime);
        line.Text("user"u8, call.UserName ?? authorizer.PeekUserName(call));
        line.Text("certificate"u8, call.Client.Certificate);
        line.Text("address"u8, call.Client.Address);
        line.Text("method"u8, _methods.GetOrAdd(method, Describe).Name);
        line.Text("result"u8, result);
        line.Text("error"u8, status.Detail);
        return line;
    }
}
