using Kv.Client.Tls;
using Kv.Files;
using Kv.Server.Configuration;
using Kv.Server.Crypto;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Tls;

/// <summary>The loaded TLS files for either client or peer traffic. Handshakes trigger a rate-limited check for changed
/// files, and so does the periodic check of the <see cref="Connections"/>.</summary>
internal sealed class TlsMaterial
{
    // Long enough that a burst of handshakes causes few file reads, and short enough that rotation seems immediate.
    private static readonly TimeSpan ReloadInterval = TimeSpan.FromMilliseconds(100);

    // If a read hangs, other handshakes go on with the previous contents before a peer's dial times out.
    private static readonly TimeSpan CheckWaitMax = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly LoadedFiles<TlsIdentity>? _serving;
    private readonly LoadedFiles<TlsIdentity>? _calling;
    private readonly LoadedFiles<TrustAnchors>? _authorities;
    private readonly LoadedFiles<RevokedCertificates>? _revoked;
    private Task? _runningCheck;
    private long _lookedAt;

    private TlsMaterial(TlsFiles files, TimeProvider time, ILogger log)
    {
        _time = time;
        _log = log;
        _serving = Open([files.Certificate, files.Key], TlsIdentity.Parse);
        _calling = Open([files.OutgoingCertificate, files.OutgoingKey], TlsIdentity.Parse);
        _authorities = Open([files.TrustedAuthorities], CaFile.Parse);
        _revoked = Open([files.Revoked], RevokedCertificates.Parse);
        _lookedAt = time.GetTimestamp();
        Connections = new TrustedConnections(SettledAsync, time, log);
    }

    public TrustedConnections Connections { get; }

    /// <exception cref="TlsFileException">A file is unreadable or invalid.</exception>
    public static TlsMaterial Load(TlsFiles files, TimeProvider time, ILogger log) => new(files, time, log);

    /// <summary>Returns the most recent valid contents of the files.</summary>
    public async ValueTask<TlsSnapshot> CurrentAsync()
    {
        if (_time.GetElapsedTime(Volatile.Read(ref _lookedAt)) >= ReloadInterval)
            await ReloadIfChangedAsync();
        return new TlsSnapshot(
            _serving?.Value, (_calling ?? _serving)?.Value, _authorities?.Value, _revoked?.Value);
    }

    private static LoadedFiles<T>? Open<T>(string[] paths, Func<IReadOnlyList<TlsFile>, T> parse)
        where T : class
    {
        if (paths.Contains(""))
            return null;
        var files = new LoadedFiles<T>(paths, UserFile.ReadBytes, parse);
        files.Load();
        return files;
    }

    private async Task<TlsSnapshot> SettledAsync()
    {
        await CurrentAsync();
        return new TlsSnapshot(
            _serving?.Settled, (_calling ?? _serving)?.Settled, _authorities?.Settled, _revoked?.Settled);
    }

    private async Task ReloadIfChangedAsync()
    {
        var check = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Interlocked.CompareExchange(ref _runningCheck, check.Task, null) is { } running)
        {
            // The previous contents are as old as the last handshake, so they may have expired or lost their CA.
            await running.WaitAsync(CheckWaitMax, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return;
        }

        try
        {
            TimeSpan now = _time.GetElapsedTime(0);
            _serving?.Refresh(_log, now);
            _calling?.Refresh(_log, now);
            _authorities?.Refresh(_log, now);
            _revoked?.Refresh(_log, now);
            Volatile.Write(ref _lookedAt, _time.GetTimestamp());
        }
        finally
        {
            Volatile.Write(ref _runningCheck, null);
            check.SetResult();
        }
    }
}
