using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Google;
using Google.Apis.Auth.OAuth2.Responses;
using Google.Apis.Storage.v1;

namespace Kv.Backup.Cli.Clouds;

/// <summary>Retries Google's requests and translates their errors. Every request is conditional or only reads, so it
/// is safe to repeat.</summary>
internal sealed class GoogleCalls(string bucket, StoreSettings settings)
{
    private const int TextLengthMax = 500; // A proxy may answer with a whole page.

    public string UrlOf(string key) => $"gs://{bucket}/{key}";

    public static bool Has(Exception fault, HttpStatusCode status) =>
        fault is GoogleApiException failed && failed.HttpStatusCode == status;

    public static async Task<GoogleApiException> ErrorOfAsync(StorageService service, HttpResponseMessage response)
    {
        try
        {
            return new GoogleApiException(service.Name)
            {
                Error = await service.DeserializeError(response),
                HttpStatusCode = response.StatusCode,
            };
        }
        catch (GoogleApiException notJson)
        {
            notJson.HttpStatusCode = response.StatusCode;
            return notJson;
        }
    }

    /// <param name="verb">As in the name of the permission: get, list, create or delete.</param>
    /// <param name="progress">Returns the bytes stored so far. Any progress resets the count of failures.</param>
    public async Task<T> RunAsync<T>(
        string verb, string key, Func<Task<T>> call, CancellationToken cancellationToken, Func<long>? progress = null)
    {
        long? reached = progress?.Invoke();
        for (int failures = 0; ; failures++)
        {
            try
            {
                return await call();
            }
            catch (Exception fault) when (!cancellationToken.IsCancellationRequested && IsError(fault))
            {
                if (progress?.Invoke() is { } now && now != reached)
                    (reached, failures) = (now, -1);
                if (!IsTransient(fault) || failures >= settings.RetryMax)
                    throw Translate(verb, key, fault);
            }

            await Task.Delay(TimeSpan.FromSeconds(Math.Min(20, 0.25 * Math.Pow(2, failures))), cancellationToken);
        }
    }

    private static bool IsError(Exception fault) => fault is GoogleApiException or TokenResponseException
        or IOException { InnerException: SocketException }
        or HttpRequestException or HttpIOException or OperationCanceledException or AuthenticationException
        or Google.Apis.Auth.OAuth2.SubjectTokenException or Newtonsoft.Json.JsonException;

    private static bool IsTransient(Exception fault) => fault switch
    {
        GoogleApiException failed => (int)failed.HttpStatusCode is 408 or 429 or >= 500,
        TokenResponseException failed => (int?)failed.StatusCode >= 500,
        _ => fault is not AuthenticationException,
    };

    private IOException Translate(string verb, string key, Exception fault)
    {
        string failure = $"could not {verb} {UrlOf(key)}";
        if (fault is not GoogleApiException failed)
        {
            string cause = fault is OperationCanceledException ? "the request timed out" : fault.Message;
            return new IOException($"{failure}: {cause}", fault);
        }

        string text = failed.Error?.Message ?? failed.Error?.ErrorResponseContent ?? failed.Message;
        text = text[..Math.Min(text.Length, TextLengthMax)].ReplaceLineEndings(" ");
        string? reason = failed.Error?.Errors?.FirstOrDefault()?.Reason;
        if (reason is "retentionPolicyNotMet" or "objectUnderActiveHold")
            return new ObjectLockedException(UrlOf(key), until: null) { IsHold = reason is "objectUnderActiveHold" };
        return failed.HttpStatusCode == HttpStatusCode.Forbidden && reason is "forbidden" or "insufficientPermissions"
            ? new StoreDeniedException(failure, $"storage.objects.{verb}", new IOException(text))
            : new IOException($"{failure}: {text} (status {(int)failed.HttpStatusCode})", fault);
    }
}
