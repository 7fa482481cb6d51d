using Microsoft.Extensions.Logging;

namespace Kv.Server.Proxy;

/// <summary>The log lines of the TCP gateway, in etcd's words where it has them.</summary>
internal static partial class ProxyLog
{
    [LoggerMessage(LogLevel.Information, "ready to proxy client requests")]
    public static partial void Ready(ILogger log, IEnumerable<string> endpoints);

    [LoggerMessage(LogLevel.Information, "discovered cluster from SRV")]
    public static partial void Discovered(ILogger log, string srvServer, IEnumerable<string> endpoints);

    [LoggerMessage(LogLevel.Warning, "failed to validate discovered endpoints")]
    public static partial void FailedToValidate(ILogger log, string srvServer, string address, string error);

    [LoggerMessage(LogLevel.Warning, "deactivated endpoint")]
    public static partial void Deactivated(ILogger log, string address, TimeSpan interval, string error);

    [LoggerMessage(LogLevel.Warning, "failed to activate endpoint (stay inactive for another interval)")]
    public static partial void StaysInactive(ILogger log, string address, TimeSpan interval, string error);

    [LoggerMessage(LogLevel.Information, "activated")]
    public static partial void Activated(ILogger log, string address);

    [LoggerMessage(LogLevel.Warning, "failed to accept a connection; retrying")]
    public static partial void FailedToAccept(ILogger log, string error);
}
