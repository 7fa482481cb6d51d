using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Client;
using Kv.Client.Tls;

namespace Kv.Operator.Members;

/// <summary>Caches connections to members across reconciles, and closes idle ones.</summary>
public sealed class MemberChannels(TimeProvider clock) : IDisposable
{
    private const int AnswerMaxBytes = 64 * 1024;
    private const int MetricsMaxBytes = 2 * 1024 * 1024;

    /// <summary>How long a connection to a member may be idle before it is closed. The time is short, because a TLS
    /// connection holds much memory. An operator with only a few clusters polls them more often than this, so their
    /// connections stay open.</summary>
    private static readonly TimeSpan ConnectionIdleMax = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan BetweenSweeps = TimeSpan.FromSeconds(10);

    /// <summary>Caches the parsed certificates for each set of TLS credentials, so that the connections to all members
    /// of a cluster share them.</summary>
    private static readonly ConditionalWeakTable<TlsCredentials, ParsedCredentials> Parsed = [];

    private readonly Lock _lock = new();
    private readonly Dictionary<MemberEndpoint, Entry> _entries = [];
    private readonly TimeProvider _clock = clock;
    private TimeSpan _sweptAt;

    /// <summary>The time limit for a connection and its TLS handshake.</summary>
    internal TimeSpan ConnectLimit { get; init; } = TimeSpan.FromSeconds(2);

    public CallInvoker For(MemberEndpoint member) => For(member, GrpcMemberClient.StoreLimit);

    /// <param name="limit">The longest time that the calls take, after which the channel may be closed.</param>
    public CallInvoker For(MemberEndpoint member, TimeSpan limit) => EntryOf(member, limit).Channel.CreateCallInvoker();

    /// <summary>Reads the cluster version from a member's HTTP endpoint; etcd's gRPC API does not expose it.</summary>
    /// <returns>The cluster version; empty if the member does not report it in time.</returns>
    public async Task<string> ClusterVersionAsync(
        MemberEndpoint member, TimeSpan limit, CancellationToken cancellationToken)
    {
        try
        {
            using var json = JsonDocument.Parse(await GetAsync(member, "/version", limit, cancellationToken) ?? "{}");
            return json.RootElement.TryGetProperty("etcdcluster", out JsonElement version)
                ? version.GetString() ?? ""
                : "";
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return "";
        }
    }

    /// <summary>Gets a member's page; null if the request fails or times out, or if the page is too large.</summary>
    public Task<string?> GetAsync(
        MemberEndpoint member, string path, TimeSpan limit, CancellationToken cancellationToken) =>
        GetAsync(member, path, AnswerMaxBytes, limit, cancellationToken);

    /// <summary>Gets /metrics, and returns null in the same cases as for any other page.</summary>
    public Task<string?> GetMetricsAsync(MemberEndpoint member, TimeSpan limit, CancellationToken cancellationToken) =>
        GetAsync(member, "/metrics", MetricsMaxBytes, limit, cancellationToken);

    private async Task<string?> GetAsync(
        MemberEndpoint member, string path, int bytesMax, TimeSpan limit, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(limit, _clock);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            using HttpResponseMessage response =
                await EntryOf(member, limit).Http.GetAsync(path, HttpCompletionOption.ResponseHeadersRead, end.Token);
            await response.EnsureSuccessStatusCode().Content.LoadIntoBufferAsync(bytesMax, end.Token);
            return await response.Content.ReadAsStringAsync(end.Token);
        }
        catch (Exception exception) when (exception is HttpRequestException or InvalidOperationException)
        {
            return null;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The caller has not canceled, so the request has timed out or its connection was closed.
            return null;
        }
    }

    /// <summary>Before the first call to a member with a new scheme (http or https), closes the operator's connections
    /// to that member with the old scheme. The member would otherwise report such an idle connection as a client that
    /// has yet to follow the change of TLS.</summary>
    public void CloseOtherScheme(MemberEndpoint member)
    {
        lock (_lock)
        {
            if (!_entries.ContainsKey(member))
                CloseWhere((other, _) => other.Host == member.Host && other.Address.Scheme != member.Address.Scheme);
        }
    }

    public void Dispose()
    {
        lock (_lock)
            CloseWhere((_, _) => true);
    }

    /// <summary>Returns a member's entry, creating it on first use, and keeps it for as long as the caller's calls can
    /// take. Other entries end with their connections, because the channels to a large fleet would hold much memory
    /// between polls.</summary>
    private Entry EntryOf(MemberEndpoint member, TimeSpan limit)
    {
        lock (_lock)
        {
            TimeSpan now = _clock.GetElapsedTime(startingTimestamp: 0);
            if (now - _sweptAt >= BetweenSweeps)
            {
                _sweptAt = now;
                CloseWhere((_, each) => now > each.UsedUntil + ConnectionIdleMax);
            }

            if (!_entries.TryGetValue(member, out Entry? entry))
                _entries[member] = entry = Open(member, ConnectLimit);
            if (entry.UsedUntil < now + limit)
                entry.UsedUntil = now + limit;
            return entry;
        }
    }

    private void CloseWhere(Func<MemberEndpoint, Entry, bool> isUnwanted)
    {
        // A Dictionary allows removals while it is enumerated.
        foreach ((MemberEndpoint member, Entry entry) in _entries)
        {
            if (isUnwanted(member, entry) && _entries.Remove(member))
                entry.Dispose();
        }
    }

    /// <summary>Creates an entry whose handler uses no proxy and follows no redirects. The first call connects.
    /// </summary>
    private static Entry Open(MemberEndpoint member, TimeSpan connectLimit)
    {
        var handler = new SocketsHttpHandler
        {
            ActivityHeadersPropagator = null,
            AllowAutoRedirect = false,
            ConnectCallback = (_, cancellationToken) => ConnectAsync(member, cancellationToken),
            ConnectTimeout = connectLimit,
            PooledConnectionIdleTimeout = ConnectionIdleMax,
            UseCookies = false,
            UseProxy = false,
        };
        Uri address = member.Address;
        if (member.Trust is { } trust)
        {
            // .NET checks the server's certificate against the URL's host, regardless of the TLS options. The URL
            // therefore gets the member's host name, while the connect callback still connects to the member's IP
            // address.
            address = new UriBuilder(address) { Host = member.Host }.Uri;
            handler.SslOptions = Tls(trust, address.IdnHost);
        }
        else
        {
            handler.SslOptions.CertificateChainPolicy = ChainPolicies.TrustingSystem();
        }

        var channel = new ClientChannel(address, new GrpcChannelOptions { HttpHandler = handler });
        var http = new HttpClient(handler) { BaseAddress = address };
        return new Entry(channel, http);
    }

    /// <summary>Opens the TCP connection. If the endpoint is limited to certain networks, only the host's addresses in
    /// them are tried.</summary>
    private static async ValueTask<Stream> ConnectAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        Uri address = member.Address;
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            if (member.Ranges is { } ranges)
            {
                var allowedAddresses = await ranges.ResolveAsync(address.Host, cancellationToken);
                await socket.ConnectAsync(allowedAddresses, address.Port, cancellationToken);
            }
            else
            {
                await socket.ConnectAsync(address.Host, address.Port, cancellationToken);
            }

            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Builds the TLS options for a connection to a member. They trust only the given CAs, and present the
    /// operator's client certificate if there is one.</summary>
    /// <param name="trust">The CA bundle, the client certificate and its key, in PEM.</param>
    /// <param name="host">The member's host name, for the error message.</param>
    private static SslClientAuthenticationOptions Tls(TlsCredentials trust, string host)
    {
        (TrustAnchors anchors, SslStreamCertificateContext? identity) = Parsed.GetOrAdd(trust, static each => new(
            TrustAnchors.FromPem(each.Authorities), each.Certificate.Length == 0 ? null : IdentityOf(each)));
        return new SslClientAuthenticationOptions
        {
            CertificateChainPolicy = ChainPolicies.TrustingNothing(),
            ClientCertificateContext = identity,

            // The callback throws for a bad certificate instead of returning false, because only an exception brings
            // the reason into the error message.
            RemoteCertificateValidationCallback = (_, shown, chain, errors) =>
                FindProblem(shown as X509Certificate2, chain, errors) is { } problem
                    ? throw new AuthenticationException(problem)
                    : true,
        };

        string? FindProblem(X509Certificate2? shown, X509Chain? chain, SslPolicyErrors errors)
        {
            if (shown is null || chain is null)
                return "tls: the server sent no certificate";
            if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
                return $"x509: certificate is not valid for {host}";
            return anchors.FindFault(shown, chain, CertificateUse.Serving);
        }
    }

    /// <summary>Builds the operator's client certificate with its intermediate CAs, which may be in the certificate's
    /// own file or in the CA bundle.</summary>
    /// <param name="trust">The CA bundle, the client certificate and its key, in PEM.</param>
    private static SslStreamCertificateContext IdentityOf(TlsCredentials trust) =>
        CertificateContexts.FromPem(trust.Certificate, trust.Key, furtherIssuers: trust.Authorities);

    private sealed record ParsedCredentials(TrustAnchors Anchors, SslStreamCertificateContext? Identity);

    /// <summary>The cached gRPC channel and HttpClient for one member. They share one handler, which the HttpClient
    /// disposes.</summary>
    private sealed class Entry(ClientChannel channel, HttpClient http) : IDisposable
    {
        public ClientChannel Channel => channel;

        public HttpClient Http => http;

        /// <summary>The latest time, on the clock's timestamps, at which a call can end.</summary>
        public TimeSpan UsedUntil { get; set; }

        public void Dispose()
        {
            channel.Dispose();
            http.Dispose();
        }
    }
}
