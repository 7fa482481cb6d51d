using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Grpc;
using Kv.Server.Crypto;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Tls;

/// <summary>Closes connections whose certificate has lost its CA or was revoked, with one <see cref="CloseStep"/> a
/// second. Expiry closes nothing. On request, it also makes the clients of a CA reconnect. While there are no
/// connections, no timer runs.</summary>
internal sealed class TrustedConnections
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    // How long the calls on a drained connection may go on. This exceeds a write's timeout, so only streams are cut.
    private static readonly TimeSpan DrainGrace = TimeSpan.FromSeconds(10);

    private readonly Func<Task<TlsSnapshot>> _readSettled;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Lock _lock = new();
    private readonly HashSet<Connection> _open = [];

    // Only the running check uses these. Many connections share a certificate, and a verdict takes a millisecond.
    private readonly List<Connection> _checked = [];
    private readonly Dictionary<(string Fingerprint, TrustFiles Files), string?> _verdicts = [];
    private readonly QuorumGuard _guard;
    private ITimer? _timer;
    private int _isChecking;

    /// <param name="readSettled">Reloads the files. A part is null while its file is invalid or has just changed.
    /// </param>
    public TrustedConnections(Func<Task<TlsSnapshot>> readSettled, TimeProvider time, ILogger log)
    {
        _readSettled = readSettled;
        _time = time;
        _log = log;
        _guard = new QuorumGuard(Verify, log);
        Users = new AuthorityUsers(time);
    }

    /// <summary>The present and recent clients. Peers are not recorded.</summary>
    public AuthorityUsers Users { get; }

    /// <summary>Watches a connection until its stream is disposed.</summary>
    /// <param name="accepted">The files that accepted the certificate.</param>
    public void Add(RevocableTlsStream stream, ShownChain shown, ConnectionKind kind, TlsSnapshot accepted)
    {
        var connection = new Connection(stream, shown, kind)
        {
            OpenedAt = _time.GetTimestamp(),
            OnRemoved = kind == ConnectionKind.FromClient ? Users.Enter(shown.Authority, stream.Remote) : null,
            Files = accepted.Trust,
            OwnServing = accepted.Serving,
            OwnCalling = accepted.Calling,
            Served = kind == ConnectionKind.FromPeer ? accepted.Serving : null,
        };
        stream.OnDisposed += () => Remove(connection);
        lock (_lock)
        {
            _open.Add(connection);
            _timer ??= StartTimer();
        }
    }

    /// <summary>Makes the clients of these CAs reconnect, because many clients read a renewed certificate only for a
    /// new connection. A watch would keep its connection open for ever, so the member hangs up after a while.</summary>
    /// <param name="olderThan">Younger connections stay open.</param>
    public void Drain(IReadOnlySet<string> authorities, TimeSpan olderThan)
    {
        lock (_lock)
        {
            foreach (Connection connection in _open.Where(each => authorities.Contains(each.Chain.Authority)))
                connection.MustDrain |= _time.GetElapsedTime(connection.OpenedAt) >= olderThan;
        }
    }

    // A renewed CA may keep its name, so only the ID of its key tells.
    private static bool HaveSameIssuer(X509Certificate2 one, X509Certificate2 other)
    {
        const string AuthorityKeyId = "2.5.29.35";
        return one.Extensions[AuthorityKeyId] is { } id
            && id.RawData.AsSpan().SequenceEqual(other.Extensions[AuthorityKeyId]?.RawData);
    }

    private ITimer StartTimer()
    {
        // The timer must not keep the context of the first connection alive.
        using AsyncFlowControl suppressed = ExecutionContext.SuppressFlow();
        return _time.CreateTimer(state => _ = CheckAllAsync(), state: null, CheckInterval, CheckInterval);
    }

    private void Remove(Connection connection)
    {
        lock (_lock)
        {
            if (!_open.Remove(connection))
                return;
            connection.OnRemoved?.Invoke();
            if (_open.Count > 0)
                return;
            _timer?.Dispose();
            _timer = null;
        }
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a task: the next check tries again.")]
    private async Task CheckAllAsync()
    {
        if (Interlocked.Exchange(ref _isChecking, 1) == 1)
            return;
        try
        {
            // The connections are listed first, so that none is judged by older files than those that accepted it.
            lock (_lock)
                _checked.AddRange(_open);
            TlsSnapshot settled = await _readSettled();
            foreach (Connection connection in _checked)
                Check(connection, settled);
        }
        catch (Exception fault)
        {
            TlsLog.FailedToCheckConnections(_log, fault);
        }
        finally
        {
            _checked.Clear();
            _verdicts.Clear();
            Volatile.Write(ref _isChecking, 0);
        }
    }

    private void Check(Connection connection, TlsSnapshot settled)
    {
        if (connection.NextStep is null && FindFault(connection, settled) is { } fault)
        {
            TlsLog.ClosingUntrusted(_log, connection.Stream.Remote, fault);
            connection.NextStep = CloseStep.Drain;
        }

        if (connection.NextStep is { } step)
        {
            connection.NextStep = step == CloseStep.Drain ? CloseStep.HangUp : CloseStep.Abort;
            connection.Stream.OnClosing?.Invoke(step);
        }
        else if (connection.MustDrain)
        {
            ContinueDrain(connection);
        }
        else
        {
            DrainIfReissued(connection, settled);
        }
    }

    private void ContinueDrain(Connection connection)
    {
        if (connection.DrainedAt is not { } drainedAt)
        {
            TlsLog.DrainingClient(_log, connection.Stream.Remote);
            connection.DrainedAt = _time.GetTimestamp();
            connection.Stream.OnClosing?.Invoke(CloseStep.Drain);
        }
        else if (_time.GetElapsedTime(drainedAt) >= DrainGrace)
        {
            connection.NextStep = CloseStep.HangUp;
        }
    }

    private string? FindFault(Connection connection, TlsSnapshot settled)
    {
        // For a file that has not settled, the connection keeps the version by which it was last judged.
        connection.OwnServing = settled.Serving ?? connection.OwnServing;
        connection.OwnCalling = settled.Calling ?? connection.OwnCalling;
        TrustFiles before = connection.Files;
        var wanted = new TrustFiles(settled.Authorities ?? before.Authorities, settled.Revoked ?? before.Revoked);
        if (wanted == before)
            return null;

        connection.Files = connection.Kind == ConnectionKind.FromClient
            ? wanted
            : _guard.Choose(before, wanted, connection.OwnServing, connection.OwnCalling);
        return connection.Files == before ? null : Verify(connection.Chain, connection.Files);
    }

    // The peer will cut this connection when it drops the CA of this member's previous certificate, and lose the
    // messages in flight. So it is asked to reconnect earlier, unless it would probably reject the new certificate.
    private static void DrainIfReissued(Connection connection, TlsSnapshot settled)
    {
        if (settled is not { Serving: { } serving, Authorities: not null })
            return;
        if (connection.Served is not { } before || ReferenceEquals(before, serving))
            return;
        connection.Served = serving;
        if (HaveSameIssuer(before.Certificate, serving.Certificate))
            return;
        if (WouldBeAccepted(serving, settled.Trust))
            connection.Stream.OnClosing?.Invoke(CloseStep.Drain);
    }

    private static bool WouldBeAccepted(TlsIdentity serving, TrustFiles files)
    {
        var presented = new PresentedChain([serving.Certificate, .. serving.Context.IntermediateCertificates], []);
        return files.Verify(presented, new VerifyOptions(CertificateUse.Serving)).Fault is null;
    }

    private string? Verify(ShownChain chain, TrustFiles files)
    {
        (string, TrustFiles) key = (chain.Fingerprint(), files);
        if (!_verdicts.TryGetValue(key, out string? fault))
            _verdicts[key] = fault = chain.FindFault(files);
        return fault;
    }

    /// <summary>An open connection, and the files against which it was last checked.</summary>
    private sealed class Connection(RevocableTlsStream stream, ShownChain chain, ConnectionKind kind)
    {
        public RevocableTlsStream Stream => stream;

        public ShownChain Chain => chain;

        public ConnectionKind Kind => kind;

        public long OpenedAt { get; init; }

        public Action? OnRemoved { get; init; }

        /// <summary>Set under the lock. A check that misses the change is followed by one that sees it.</summary>
        public bool MustDrain { get; set; }

        public long? DrainedAt { get; set; }

        public TrustFiles Files { get; set; }

        /// <summary>This member's certificates, as of the last time that their files had settled.</summary>
        public TlsIdentity? OwnServing { get; set; }

        public TlsIdentity? OwnCalling { get; set; }

        /// <summary>The certificate that this member showed; null unless a peer opened the connection.</summary>
        public TlsIdentity? Served { get; set; }

        /// <summary>Null unless the connection is being closed by force.</summary>
        public CloseStep? NextStep { get; set; }
    }
}
