using System.Buffers;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Peers.Wire;
using Kv.Primitives;
using Kv.Raft;
using Kv.Store;
using Leasepb;

namespace Kv.Peers.Outbound;

/// <summary>The client for the non-Raft endpoints of <see cref="Inbound.PeerHttpHandler"/>. A missing or malformed
/// response throws <see cref="HttpRequestException"/>. An error response is returned as a value.</summary>
/// <param name="tls">See <see cref="PeerTransportOptions.Tls"/>.</param>
public sealed class PeerClient(TimeSpan dialTimeout, Func<string, Task<SslClientAuthenticationOptions>>? tls)
    : IDisposable
{
    private const int AnswerBytesMax = 1024 * 1024;

    private readonly HttpMessageInvoker _http = new(PeerHttp.CreateSockets(dialTimeout, tls));
    private volatile PeerHttp? _identity;

    /// <summary>Names this member and its process in all further forwarded requests. Call it once the member listens,
    /// because the receiver calls back to confirm the process.</summary>
    public void IdentifyAs(PeerTransport transport) => _identity = transport.Http;

    /// <summary>Tries the URLs in order and returns the first result, or null if there is none.</summary>
    /// <param name="timeout">The timeout for each URL.</param>
    /// <param name="ask">Sends the request. If it returns null, the next URL is tried.</param>
    public static async Task<T?> TryEachUrlAsync<T>(
        IEnumerable<string> urls,
        TimeSpan timeout,
        Func<Uri, CancellationToken, Task<T?>> ask,
        CancellationToken cancellationToken)
        where T : struct
    {
        foreach (string text in urls)
        {
            if (!PeerUrl.TryParse(text, out Uri? url))
                continue;
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(timeout);
            try
            {
                if (await ask(url, limit.Token) is { } answer)
                    return answer;
            }
            catch (Exception fault)
                when (fault is HttpRequestException
                    || (fault is OperationCanceledException && !cancellationToken.IsCancellationRequested))
            {
                // This URL is down or unreachable; try the next.
            }
        }

        return null;
    }

    /// <summary>Fetches a member's version, trying each of its URLs. Returns null if none reports it.</summary>
    /// <param name="which">Selects the server version or the cluster version.</param>
    public Task<PeerVersion?> AskVersionAsync(
        ClusterMember member,
        TimeSpan timeout,
        Func<NodeVersions, string> which,
        CancellationToken cancellationToken) =>
        TryEachUrlAsync<PeerVersion>(
            member.PeerUrls,
            timeout,
            async (url, limit) =>
                PeerVersion.TryParse(which(await GetVersionsAsync(url, limit)), out PeerVersion version)
                    ? version
                    : null,
            cancellationToken);

    /// <summary>Fetches a peer's cluster ID and member list.</summary>
    public async Task<(ulong ClusterId, IReadOnlyList<ClusterMember> Members)> GetMembersAsync(
        Uri peer, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = PeerHttp.CreateAnonymous(HttpMethod.Get, peer, "/members");
        using HttpResponseMessage response = await SendAsync(request, cancellationToken);
        PeerIdentity identity = await ReadIdentityAsync(response, cancellationToken);
        return (identity.ClusterId, identity.Members);
    }

    /// <summary>Asks which process answers at a URL now, and closes the connection afterwards.</summary>
    /// <param name="process">This process's ID.</param>
    internal async Task<PeerIdentity> GetIdentityAsync(Uri peer, string process, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = PeerHttp.CreateAnonymous(HttpMethod.Get, peer, "/members");
        request.Headers.Add(PeerHeaders.Process, process);
        request.Headers.ConnectionClose = true;
        using HttpResponseMessage response = await SendAsync(request, cancellationToken);
        return await ReadIdentityAsync(response, cancellationToken);
    }

    public async Task<NodeVersions> GetVersionsAsync(Uri peer, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = PeerHttp.CreateAnonymous(HttpMethod.Get, peer, "/version");
        using HttpResponseMessage response = await SendAsync(request, cancellationToken);
        JsonElement root = ParseObject(await ReadAsync(response, cancellationToken));
        return new NodeVersions(Text(root, "etcdserver"), Text(root, "etcdcluster"), Text(root, "storage"));
    }

    /// <summary>Whether the peer uses the learner limit stored in an add-learner entry.</summary>
    public async Task<bool> ReadsLearnerLimitAsync(Uri peer, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = PeerHttp.CreateAnonymous(HttpMethod.Get, peer, "/version");
        request.Headers.Add(PeerHeaders.LearnerLimit, "entry");
        using HttpResponseMessage response = await SendAsync(request, cancellationToken);
        return response.Headers.Contains(PeerHeaders.LearnerLimit);
    }

    /// <summary>Whether the peer's cluster is being downgraded.</summary>
    public async Task<bool> IsDowngradeEnabledAsync(Uri peer, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = PeerHttp.CreateAnonymous(HttpMethod.Get, peer, "/downgrade/enabled");
        using HttpResponseMessage response = await SendAsync(request, cancellationToken);
        return (await ReadAsync(response, cancellationToken)).AsSpan().Trim((byte)'\n').SequenceEqual("true"u8);
    }

    /// <summary>Fetches the peer's key hash at a revision. Returns an error if the peer does not have that revision.
    /// </summary>
    public async Task<PeerResult<PeerHash>> GetHashAsync(
        Uri peer, ulong clusterId, long revision, HashSource source, CancellationToken cancellationToken)
    {
        var request = new JsonObject { ["revision"] = revision };
        if (source == HashSource.Memory)
            request[PeerHash.SkipFileCheck] = true;
        var body = new ByteArrayContent(Encoding.UTF8.GetBytes(request.ToJsonString()));
        body.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        using HttpResponseMessage response =
            await SendInClusterAsync(HttpMethod.Get, peer, "/members/hashkv", clusterId, body, cancellationToken);
        if (response.StatusCode != HttpStatusCode.OK)
            return await RefusalAsync<PeerHash>(response, cancellationToken);
        JsonElement root = ParseObject(await ReadAsync(response, cancellationToken));
        long current = root.TryGetProperty("header", out JsonElement header) ? Number(header, "revision") : 0;
        return PeerResult.Of(new PeerHash(
            current, (uint)Number(root, "hash"), Number(root, "compact_revision"), Number(root, "hash_revision"))
        {
            IsCopy = root.TryGetProperty("unconfirmed_copy", out _),
        });
    }

    /// <summary>Renews a lease on the leader and returns its TTL in seconds.</summary>
    public async Task<PeerResult<long>> KeepAliveAsync(Uri leader, long lease, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = Create(HttpMethod.Post, leader, "/leases");
        (byte[]? body, PeerResult<long> refusal) = await PostAsync<long>(
            request, new LeaseKeepAliveRequest { ID = lease }, cancellationToken);
        return body is null ? refusal : PeerResult.Of(Parse(body, LeaseKeepAliveResponse.Parser).TTL);
    }

    /// <summary>Sends a <see cref="LeaseBatch"/>, and returns the TTLs. It throws for an error response too.</summary>
    public async Task<long[]> KeepAllAliveAsync(Uri leader, long[] leases, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = Create(HttpMethod.Post, leader, LeaseBatch.Path);
        request.Content = new ByteArrayContent(LeaseBatch.Encode(leases));
        using HttpResponseMessage response = await SendAsync(request, cancellationToken);
        long[]? ttls = LeaseBatch.Decode(await ReadAsync(response, cancellationToken));
        return ttls?.Length == leases.Length ? ttls : throw new HttpRequestException("cannot parse the peer's TTLs");
    }

    public async Task<PeerResult<LeaseTimeToLiveResponse>> TimeToLiveAsync(
        Uri leader, LeaseTimeToLiveRequest asked, ulong readIndex, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = Create(HttpMethod.Post, leader, "/leases/internal");
        request.Headers.TryAddWithoutValidation(PeerHeaders.ReadIndex, PeerHeaders.ToText(readIndex));
        (byte[]? body, PeerResult<LeaseTimeToLiveResponse> refusal) = await PostAsync<LeaseTimeToLiveResponse>(
            request, new LeaseInternalRequest { LeaseTimeToLiveRequest = asked }, cancellationToken);
        if (body is null)
            return refusal;
        return Parse(body, LeaseInternalResponse.Parser).LeaseTimeToLiveResponse is { } life
            ? PeerResult.Of(life)
            : throw new HttpRequestException("the peer's lease response is empty");
    }

    /// <summary>Asks the leader to promote a learner.</summary>
    public async Task<PeerResult<IReadOnlyList<ClusterMember>>> PromoteAsync(
        Uri leader, ulong id, string token, CancellationToken cancellationToken)
    {
        string path = "/members/promote/" + id.ToString(CultureInfo.InvariantCulture);
        using HttpRequestMessage request = Create(HttpMethod.Post, leader, path);
        if (token.Length > 0)
            request.Headers.TryAddWithoutValidation("Authorization", token);
        using HttpResponseMessage response = await _http.SendAsync(request, cancellationToken);
        return response.StatusCode == HttpStatusCode.OK
            ? PeerResult.Of(ParseMembers(await ReadAsync(response, cancellationToken)))
            : await RefusalAsync<IReadOnlyList<ClusterMember>>(response, cancellationToken);
    }

    public void Dispose() => _http.Dispose();

    /// <summary>Sends a request that only a member of this cluster may answer.</summary>
    internal async Task<HttpResponseMessage> SendInClusterAsync(
        HttpMethod method, Uri peer, string path, ulong clusterId, HttpContent? body, CancellationToken cancellation)
    {
        using HttpRequestMessage request = Create(method, peer, path);
        request.Headers.Remove(PeerHeaders.ClusterId);
        request.Headers.TryAddWithoutValidation(PeerHeaders.ClusterId, PeerHeaders.ToText(clusterId));
        request.Content = body;
        return await _http.SendAsync(request, cancellation);
    }

    private HttpRequestMessage Create(HttpMethod method, Uri peer, string path) =>
        _identity?.Create(method, peer, path) ?? PeerHttp.CreateAnonymous(method, peer, path);

    private static async Task<PeerIdentity> ReadIdentityAsync(
        HttpResponseMessage response, CancellationToken cancellationToken)
    {
        byte[] body = await ReadAsync(response, cancellationToken);
        if (!PeerHeaders.TryParseId(PeerHeaders.Read(response, PeerHeaders.ClusterId), out NodeId cluster))
            throw new HttpRequestException("the peer's response has no valid cluster ID");
        return new PeerIdentity(
            cluster.Value,
            PeerHeaders.TryParseId(PeerHeaders.Read(response, PeerHeaders.From), out NodeId member) ? member : null,
            PeerHeaders.Read(response, PeerHeaders.Process),
            PeerHeaders.Read(response, PeerHeaders.Pod),
            ParseMembers(body),
            PeerHeaders.ParseConfirmed(PeerHeaders.Read(response, PeerHeaders.ConfirmedProcesses)));
    }

    private async Task<(byte[]? Body, PeerResult<T> Refusal)> PostAsync<T>(
        HttpRequestMessage request, IMessage message, CancellationToken cancellationToken)
    {
        request.Content = new ByteArrayContent(message.ToByteArray());
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/protobuf");
        using HttpResponseMessage response = await _http.SendAsync(request, cancellationToken);
        return response.StatusCode == HttpStatusCode.OK
            ? (await ReadAsync(response, cancellationToken), default)
            : (null, await RefusalAsync<T>(response, cancellationToken));
    }

    private async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage response = await _http.SendAsync(request, cancellationToken);
        if (response.StatusCode == HttpStatusCode.OK)
            return response;
        using (response)
            throw new HttpRequestException($"the peer returned HTTP status {(int)response.StatusCode}");
    }

    private static async Task<PeerResult<T>> RefusalAsync<T>(
        HttpResponseMessage response, CancellationToken cancellationToken)
    {
        string error = await MapTruncationAsync(PeerResponseReader.ReadErrorAsync(response, cancellationToken));

        // The peer has not confirmed this process. That is no answer to the request, so the caller may try again.
        if (response.StatusCode == HttpStatusCode.Conflict)
            throw new HttpRequestException(error);
        return PeerResult.Refuse<T>(
            (int)response.StatusCode, error.Length > 0 ? error : response.StatusCode.ToString());
    }

    internal static Task<byte[]> ReadAsync(HttpResponseMessage response, CancellationToken cancellationToken) =>
        MapTruncationAsync(ReadBodyAsync(response, cancellationToken));

    // HttpClient throws IOException for a truncated body, but HttpRequestException for truncated headers. Callers get
    // the latter for both.
    internal static async Task<T> MapTruncationAsync<T>(Task<T> reading)
    {
        try
        {
            return await reading;
        }
        catch (IOException fault)
        {
            throw new HttpRequestException("the peer's response is truncated", fault);
        }
    }

    private static async Task<byte[]> ReadBodyAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        // A pooled buffer of the largest size would stay with each thread that has used one.
        await using Stream body = await response.Content.ReadAsStreamAsync(cancellationToken);
        var bytes = new ArrayBufferWriter<byte>();
        while (await body.ReadAsync(bytes.GetMemory(), cancellationToken) is > 0 and int count)
        {
            bytes.Advance(count);
            if (bytes.WrittenCount >= AnswerBytesMax)
                throw new HttpRequestException("the peer's response is too large");
        }

        return bytes.WrittenSpan.ToArray();
    }

    private static IReadOnlyList<ClusterMember> ParseMembers(byte[] json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return
            [
                .. document.RootElement.EnumerateArray()
                    .Select(each => MemberJson.Decode(JsonMarshal.GetRawUtf8Value(each), out _)),
            ];
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException or FormatException)
        {
            throw new HttpRequestException("cannot parse the peer's member list", fault);
        }
    }

    private static JsonElement ParseObject(byte[] json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return document.RootElement.ValueKind == JsonValueKind.Object
                ? document.RootElement.Clone()
                : throw new HttpRequestException("the peer's response is not a JSON object");
        }
        catch (JsonException fault)
        {
            throw new HttpRequestException("cannot parse the peer's response", fault);
        }
    }

    private static T Parse<T>(byte[] body, MessageParser<T> parser)
        where T : IMessage<T>
    {
        try
        {
            return parser.ParseUntrusted(body);
        }
        catch (InvalidProtocolBufferException fault)
        {
            throw new HttpRequestException("cannot parse the peer's response", fault);
        }
    }

    private static string Text(JsonElement root, string name) =>
        root.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.String
            ? value.GetString()!
            : "";

    private static long Number(JsonElement root, string name) =>
        root.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.Number
            && value.TryGetInt64(out long number)
            ? number
            : 0;
}
