using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using k8s.Autorest;
using Kv.Client.Tls;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.Metrics;

namespace Kv.Kubernetes.Client;

/// <summary>Sends requests, and retries them only when they cannot take effect twice:
/// <code>
/// 429, 503, 500 with Retry-After    any request, after that delay: the server has not started it
/// 401                               any request, once, with a refreshed credential
/// no response                       reads only: the outcome of a write is unknown
/// </code></summary>
internal sealed class ApiTransport(
    KubernetesClientConfiguration config,
    RestClientMetrics metrics,
    TimeProvider time,
    Jitter jitter) : IDisposable
{
    /// <summary>How many routine requests may reserve a token of the rate limit at once. An urgent request waits behind
    /// no more than this number. With a lower number, routine passes would time out while every worker has urgent
    /// requests.</summary>
    private const int RoutineWaitingMax = 4;

    private const int BusyTriesMax = 10;
    private const int ReadTriesMax = 3;
    private static readonly TimeSpan BusyPauseMax = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan ReadPause = TimeSpan.FromMilliseconds(100);

    private readonly ApiConnections _connections = new(config);
    private readonly TokenBucket _pace = new(config.QueriesPerSecond, config.Burst, time);
    private readonly SemaphoreSlim _routineTurn = new(RoutineWaitingMax);
    private readonly string _host = config.Host.Authority;

    /// <summary>Sends a request whose response is a single object.</summary>
    public Task<T> SendAsync<T>(ApiRequest request, CancellationToken cancellationToken) =>
        RepeatAsync(request, (response, limit) => ReadAsync<T>(request, response, limit), cancellationToken);

    /// <summary>Sends a request with a streaming response. The deadline covers only the start of the response. The
    /// caller must dispose the response.</summary>
    public Task<HttpResponseMessage> OpenAsync(ApiRequest request, CancellationToken cancellationToken) =>
        RepeatAsync(request, static (response, _) => Task.FromResult(response), cancellationToken);

    public void Dispose()
    {
        _connections.Dispose();
        _routineTurn.Dispose();
    }

    private async Task<T> RepeatAsync<T>(
        ApiRequest request,
        Func<HttpResponseMessage, CancellationToken, Task<T>> read,
        CancellationToken cancellationToken)
    {
        if (request.Method != HttpMethod.Get)
            RoutineWork.Secrets?.Forget(request.Path);
        for (int attempt = 1; ; attempt++)
        {
            if (!request.IsStream)
                await PaceAsync(request, cancellationToken);
            TimeSpan pause;
            int? code = null;
            try
            {
                var outcome = await TryAsync(request, read, cancellationToken);
                if (outcome.Failure is null)
                    return outcome.Answer!;
                if (PauseAfter(outcome, attempt) is not { } busy)
                    throw outcome.Failure;
                pause = busy;
                code = (int)outcome.Failure.Code;
            }
            catch (Exception exception) when (IsUnansweredRead(request, exception) && attempt < ReadTriesMax)
            {
                pause = jitter.Around(ReadPause * attempt, part: 0.5);
            }

            metrics.CountRetry(request, _host, code);
            await Task.Delay(pause, time, cancellationToken);
        }
    }

    private static bool IsUnansweredRead(ApiRequest request, Exception exception)
    {
        bool isRead = request is { IsStream: false, Method.Method: "GET" };
        return isRead && exception is HttpRequestException or IOException;
    }

    private async Task PaceAsync(ApiRequest request, CancellationToken cancellationToken)
    {
        if (!RoutineWork.IsCurrent)
        {
            await AwaitTokenAsync(request, TimeSpan.Zero, cancellationToken);
            return;
        }

        long start = time.GetTimestamp();
        await _routineTurn.WaitAsync(cancellationToken);
        try
        {
            await AwaitTokenAsync(request, time.GetElapsedTime(start), cancellationToken);
        }
        finally
        {
            _routineTurn.Release();
        }
    }

    private async Task AwaitTokenAsync(ApiRequest request, TimeSpan waited, CancellationToken cancellationToken)
    {
        var wait = _pace.Take();
        metrics.CountPause(request, _host, waited + wait);
        if (wait > TimeSpan.Zero)
            await Task.Delay(wait, time, cancellationToken);
    }

    private async Task<Outcome<T>> TryAsync<T>(
        ApiRequest request,
        Func<HttpResponseMessage, CancellationToken, Task<T>> read,
        CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(config.Timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
        try
        {
            var response = await SendOnceAsync(request, either.Token);
            return new Outcome<T>(await read(response, either.Token), Failure: null, RetryAfter: null);
        }
        catch (HttpOperationException exception)
        {
            return new Outcome<T>(default, ApiFailure.Of(request, exception.Response), RetryAfter(exception.Response));
        }
        catch (OperationCanceledException exception) when (!cancellationToken.IsCancellationRequested)
        {
            // Both our request timeout and the connect timeout surface as cancellations, which callers would not treat
            // as failures.
            string what = limit.IsCancellationRequested
                ? $"timed out after {config.Timeout.TotalSeconds} s"
                : "timed out before it could be sent";
            throw new TimeoutException($"{request} {what}.", exception);
        }
    }

    private async Task<HttpResponseMessage> SendOnceAsync(ApiRequest request, CancellationToken cancellationToken)
    {
        var login = await config.Credential.GetAsync(cancellationToken);
        using var message = CreateMessage(request);
        long start = time.GetTimestamp();
        HttpStatusCode? code = null;
        try
        {
            var response = await _connections.SendAsync(message, login, cancellationToken);
            code = response.StatusCode;
            return response;
        }
        catch (HttpOperationException exception)
        {
            code = exception.Response.StatusCode;
            if (code == HttpStatusCode.Unauthorized)
                config.Credential.Reject(login);
            throw;
        }
        catch (HttpRequestException exception) when (exception.InnerException is { } cause)
        {
            // The wrapper's message names the cause, because callers log only the message, and .NET's merely refers to
            // the inner exception.
            throw new HttpRequestException(
                exception.HttpRequestError,
                $"the connection to {_host} failed: {HandshakeFaults.CauseOf(cause).Message}",
                cause);
        }
        finally
        {
            metrics.CountRequest(request, _host, (int?)code, time.GetElapsedTime(start));
        }
    }

    private HttpRequestMessage CreateMessage(ApiRequest request)
    {
        var message = new HttpRequestMessage(request.Method, new Uri(config.Host, request.PathAndQuery))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionOrLower,
        };
        message.Headers.TryAddWithoutValidation("Accept", request.Accept);
        foreach ((string name, string value) in config.Impersonation)
            message.Headers.TryAddWithoutValidation(name, value);
        if (request.Body is { } body)
        {
            message.Content = new ReadOnlyMemoryContent(body);
            message.Content.Headers.TryAddWithoutValidation("Content-Type", request.ContentType);
        }

        return message;
    }

    private async Task<T> ReadAsync<T>(
        ApiRequest request, HttpResponseMessage response, CancellationToken cancellationToken)
    {
        using (response)
        {
            await using var body = new ByteCountingStream(await response.Content.ReadAsStreamAsync(cancellationToken));
            try
            {
                var answer = await JsonSerializer.DeserializeAsync<T>(body, KubernetesJson.Options, cancellationToken);
                metrics.CountResponseBytes(request, _host, body.Count);
                return answer ?? throw new JsonException("null");
            }
            catch (JsonException exception)
            {
                throw new IOException(
                    $"{request}: the response is not a valid {typeof(T).Name}: {exception.Message}", exception);
            }
        }
    }

    private static TimeSpan? PauseAfter<T>(Outcome<T> outcome, int attempt)
    {
        var code = outcome.Failure!.Code;
        if (code == HttpStatusCode.Unauthorized && attempt == 1)
            return TimeSpan.Zero;

        bool isBusy = code is HttpStatusCode.TooManyRequests || (int)code >= 500;
        return isBusy && outcome.RetryAfter <= BusyPauseMax && attempt < BusyTriesMax
            ? outcome.RetryAfter
            : null;
    }

    private TimeSpan? RetryAfter(HttpResponseMessageWrapper response)
    {
        if (!response.Headers.TryGetValue("Retry-After", out var values)
            || !RetryConditionHeaderValue.TryParse(values.FirstOrDefault(), out var after))
        {
            return null;
        }

        return after.Delta ?? (after.Date > time.GetUtcNow() ? after.Date - time.GetUtcNow() : TimeSpan.Zero);
    }

    private sealed record Outcome<T>(T? Answer, KubernetesException? Failure, TimeSpan? RetryAfter);
}
