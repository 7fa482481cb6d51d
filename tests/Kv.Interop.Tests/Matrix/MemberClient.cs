using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Wire;
using static System.Globalization.CultureInfo;

namespace Kv.Interop.Tests.Matrix;

/// <summary>Calls a member in a <see cref="Site"/>, with a short timeout.</summary>
internal sealed class MemberClient(Site site, string address) : IDisposable
{
    private readonly HttpClient _http =
        new(new SocketsHttpHandler { ConnectCallback = site.ConnectAsync, UseProxy = false })
        {
            BaseAddress = new Uri($"http://{address}"),
        };

    public TimeSpan CallMax { get; set; } = TimeSpan.FromSeconds(2);

    public string? Token { get; set; }

    public static bool IsFailedCall(Exception fault) =>
        fault is ApiException or HttpRequestException or IOException or OperationCanceledException;

    public async Task LogInAsync()
    {
        var request = new AuthenticateRequest { Name = "root", Password = Contents.Password };
        Token ??= (await CallAsync<AuthenticateResponse>("Auth/Authenticate", request)).Token;
    }

    public async Task<long> PutAsync(string key, string value, long lease = 0)
    {
        var request = new PutRequest { Key = Contents.Bytes(key), Value = Contents.Bytes(value), Lease = lease };
        return (await CallAsync<PutResponse>("KV/Put", request)).Header.Revision;
    }

    public async Task<T> CallAsync<T>(string method, IMessage request)
        where T : IMessage<T>, new() => (await ReadAsync<T>(method, request, _ => false))[0];

    /// <summary>Reads responses until the call ends, or one is the last that the caller needs.</summary>
    public async Task<List<T>> ReadAsync<T>(string method, IMessage request, Predicate<T> isLast)
        where T : IMessage<T>, new()
    {
        using var late = new CancellationTokenSource(CallMax);
        Dictionary<string, string>? metadata = Token is null ? null : new() { ["token"] = Token };
        using HttpRequestMessage call = RawGrpc.Request(
            "/etcdserverpb." + method, new ByteArrayContent(RawGrpc.Frame(request.ToByteArray())), metadata);
        using HttpResponseMessage response =
            await _http.SendAsync(call, HttpCompletionOption.ResponseHeadersRead, late.Token);
        await using Stream stream = await response.Content.ReadAsStreamAsync(late.Token);
        List<T> messages = [];
        while (await RawGrpc.ReadFrameAsync(stream, late.Token) is { } bytes)
        {
            messages.Add(new T());
            messages[^1].MergeFrom(bytes);
            if (isLast(messages[^1]))
                return messages;
        }

        RawAnswer end = RawGrpc.Ended(response, []);
        return end.Succeeded ? messages : throw new ApiException(end.Code, end.Detail);
    }

    /// <summary>When kv-node's check of a file last passed; null if the member does not answer.</summary>
    public async Task<DateTime?> ReadLastCheckAsync(string file)
    {
        string name = $"kv_node_data_check_timestamp_seconds{{check=\"{file}\"}} ";
        using var late = new CancellationTokenSource(CallMax);
        try
        {
            using var page = new StreamReader(await _http.GetStreamAsync("/metrics", late.Token));
            while (await page.ReadLineAsync(late.Token) is { } line)
            {
                if (line.StartsWith(name, StringComparison.Ordinal))
                    return DateTime.UnixEpoch.AddSeconds(double.Parse(line[name.Length..], InvariantCulture));
            }

            return null;
        }
        catch (Exception fault) when (IsFailedCall(fault))
        {
            return null;
        }
    }

    public void Dispose() => _http.Dispose();
}
