using Grpc.Core;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Connections;

/// <summary>A failed request, with the message that etcd's Go client gives it.</summary>
internal sealed class RequestException(Status status) : CommandException(ExitCode.Error, Describe(status))
{
    public const string TimedOut = "context deadline exceeded";
    public const string NoLeader = "etcdserver: no leader";
    public const string Compacted = "etcdserver: mvcc: required revision has been compacted";

    public StatusCode StatusCode => status.StatusCode;

    public static string InFull(Status status) => $"rpc error: code = {status.StatusCode} desc = {status.Detail}";

    private static string Describe(Status status) => status.StatusCode switch
    {
        StatusCode.DeadlineExceeded => TimedOut,
        not StatusCode.Unknown when status.Detail.StartsWith("etcdserver: ", StringComparison.Ordinal) => status.Detail,
        _ => InFull(status),
    };
}
