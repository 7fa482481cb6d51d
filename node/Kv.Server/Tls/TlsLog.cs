using System.Net;
using System.Net.Security;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Tls;

/// <summary>TLS log messages. They use etcd's texts where etcd has the same message.</summary>
internal static partial class TlsLog
{
    [LoggerMessage(LogLevel.Information, "starting with client TLS")]
    public static partial void StartingWithClientTls(
        ILogger log, string tlsInfo, IReadOnlyList<TlsCipherSuite> cipherSuites);

    [LoggerMessage(LogLevel.Information, "starting with peer TLS")]
    public static partial void StartingWithPeerTls(
        ILogger log, string tlsInfo, IReadOnlyList<TlsCipherSuite> cipherSuites);

    [LoggerMessage(LogLevel.Warning, "automatically generate certificates")]
    public static partial void MadeCertificate(
        ILogger log, string certificatePath, string keyPath, DateTimeOffset certificateValidityBoundNotAfter);

    [LoggerMessage(LogLevel.Information, "reloaded changed certificate files")]
    public static partial void ReloadedFiles(ILogger log, IEnumerable<string> paths);

    [LoggerMessage(LogLevel.Error, "failed to reload changed certificate files; still using the previous ones")]
    public static partial void FailedToReload(ILogger log, IEnumerable<string> paths, Exception fault);

    [LoggerMessage(LogLevel.Warning, "closing a connection whose certificate is no longer trusted")]
    public static partial void ClosingUntrusted(ILogger log, EndPoint? remoteAddr, string error);

    [LoggerMessage(
        LogLevel.Error,
        "the peer CA file rejects this member's own certificate; this member closes no connection for that, but its "
            + "peers may, and new ones may fail; add the certificate's CA to the file, or replace the certificate")]
    public static partial void BundleRejectsOwnCertificate(ILogger log, string error);

    [LoggerMessage(
        LogLevel.Error,
        "the peer revocation list rejects this member's own certificate; this member closes no connection for that, "
            + "but its peers may, and new ones may fail; correct the list, or replace the certificate")]
    public static partial void ListRejectsOwnCertificate(ILogger log, string error);

    [LoggerMessage(LogLevel.Error, "failed to check the certificates of open connections; will retry")]
    public static partial void FailedToCheckConnections(ILogger log, Exception fault);

    public static void RejectedClient(ILogger log, TlsRejection rejection)
    {
        (EndPoint? remote, string name, string error, CertificateRefusedException? shown) = rejection;
        if (shown is null)
            RejectedClient(log, remote, name, error);
        else
            RejectedClient(log, remote, name, shown.Addresses, shown.Names, error);
    }

    public static void RejectedPeer(ILogger log, TlsRejection rejection)
    {
        (EndPoint? remote, string name, string error, CertificateRefusedException? shown) = rejection;
        if (shown is null)
            RejectedPeer(log, remote, name, error);
        else
            RejectedPeer(log, remote, name, shown.Addresses, shown.Names, error);
    }

    [LoggerMessage(LogLevel.Information, "asking a client to reconnect, because its CA is being replaced")]
    public static partial void DrainingClient(ILogger log, EndPoint? remoteAddr);

    [LoggerMessage(LogLevel.Warning, "rejected connection on client endpoint")]
    private static partial void RejectedClient(ILogger log, EndPoint? remoteAddr, string serverName, string error);

    [LoggerMessage(LogLevel.Warning, "rejected connection on client endpoint")]
    private static partial void RejectedClient(
        ILogger log,
        EndPoint? remoteAddr,
        string serverName,
        IEnumerable<string> ipAddresses,
        IEnumerable<string> dnsNames,
        string error);

    [LoggerMessage(LogLevel.Warning, "rejected connection on peer endpoint")]
    private static partial void RejectedPeer(ILogger log, EndPoint? remoteAddr, string serverName, string error);

    [LoggerMessage(LogLevel.Warning, "rejected connection on peer endpoint")]
    private static partial void RejectedPeer(
        ILogger log,
        EndPoint? remoteAddr,
        string serverName,
        IEnumerable<string> ipAddresses,
        IEnumerable<string> dnsNames,
        string error);
}
