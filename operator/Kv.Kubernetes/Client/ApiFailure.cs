using System.Net;
using System.Text.Json;
using k8s.Autorest;
using k8s.Models;
using Kv.Kubernetes.Json;

namespace Kv.Kubernetes.Client;

/// <summary>Converts an error response to an exception. The API server sends a Status object, but a proxy in front of
/// it may send any body.</summary>
internal static class ApiFailure
{
    private const int MessageLengthMax = 1024;

    public static KubernetesException Of(ApiRequest request, HttpResponseMessageWrapper response)
    {
        V1Status? status = null;
        try
        {
            status = JsonSerializer.Deserialize<V1Status>(response.Content, KubernetesJson.Options);
        }
        catch (JsonException)
        {
            // The body is not a Status object, so it did not come from the API server. It is reported as plain text
            // below.
        }

        if (status is not { Kind: "Status" })
            status = new V1Status { Status = "Failure", Message = TextOf(response) };
        status.Code ??= (int)response.StatusCode;
        status.Reason ??= ReasonOf(response.StatusCode);
        return new KubernetesException(status, request.ToString());
    }

    private static string TextOf(HttpResponseMessageWrapper response)
    {
        string text = response.Content[..Math.Min(response.Content.Length, MessageLengthMax)].Trim();
        return text.Length > 0 ? text : response.ReasonPhrase ?? response.StatusCode.ToString();
    }

    private static string ReasonOf(HttpStatusCode code) => code switch
    {
        HttpStatusCode.BadRequest => StatusReason.BadRequest,
        HttpStatusCode.Unauthorized => StatusReason.Unauthorized,
        HttpStatusCode.Forbidden => StatusReason.Forbidden,
        HttpStatusCode.NotFound => StatusReason.NotFound,
        HttpStatusCode.MethodNotAllowed => StatusReason.MethodNotAllowed,
        HttpStatusCode.Conflict => StatusReason.Conflict,
        HttpStatusCode.Gone => StatusReason.Gone,
        HttpStatusCode.RequestEntityTooLarge => StatusReason.RequestEntityTooLarge,
        HttpStatusCode.UnsupportedMediaType => StatusReason.UnsupportedMediaType,
        HttpStatusCode.UnprocessableEntity => StatusReason.Invalid,
        HttpStatusCode.TooManyRequests => StatusReason.TooManyRequests,
        HttpStatusCode.InternalServerError => StatusReason.InternalError,
        HttpStatusCode.ServiceUnavailable => StatusReason.Unavailable,
        HttpStatusCode.GatewayTimeout => StatusReason.Timeout,
        _ => StatusReason.Unknown,
    };
}
