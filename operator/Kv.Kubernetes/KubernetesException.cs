using System.Net;
using k8s.Models;

namespace Kv.Kubernetes;

/// <summary>The API server rejected a request or ended a watch with an error.</summary>
public sealed class KubernetesException(V1Status status, string request)
    : Exception($"{request}: {status.Message} ({status.Reason}, {status.Code})")
{
    public V1Status Status { get; } = status;

    /// <summary>The server's reason for the error, which is one of the constants in
    /// <see cref="StatusReason"/>.</summary>
    public string Reason => Status.Reason ?? StatusReason.Unknown;

    /// <summary>The HTTP status.</summary>
    public HttpStatusCode Code => (HttpStatusCode)(Status.Code ?? 0);

    /// <summary>The errors for individual fields.</summary>
    public IReadOnlyList<V1StatusCause> Causes => [.. Status.Details?.Causes ?? []];

    public bool IsNotFound => Code == HttpStatusCode.NotFound;

    public bool IsAlreadyExists => Reason == StatusReason.AlreadyExists;

    /// <summary>Whether the object has changed since it was read, so that the caller must read it again.</summary>
    public bool IsConflict => Code == HttpStatusCode.Conflict && !IsAlreadyExists;

    /// <summary>Whether the requested resource version has expired, so that the caller must list again.</summary>
    public bool IsGone => Code == HttpStatusCode.Gone || Reason is StatusReason.Expired or StatusReason.Gone;

    /// <summary>Whether the object failed validation, so that a retry with the same object would fail too.</summary>
    public bool IsInvalid => Code == HttpStatusCode.UnprocessableEntity;

    public bool IsForbidden => Code == HttpStatusCode.Forbidden;

    /// <summary>Whether the request itself was rejected, so that an immediate retry would fail too.</summary>
    public bool IsRefusal => IsInvalid || IsForbidden || Code == HttpStatusCode.BadRequest;

    /// <summary>Whether the error lies with the server or one of its webhooks, rather than with the request.</summary>
    public bool IsServerFault => (int)Code >= 500;

    /// <summary>Whether the object would exceed a ResourceQuota. The server reports this only in the message text.
    /// </summary>
    public bool IsOverQuota =>
        IsForbidden && Status.Message?.Contains("exceeded quota", StringComparison.Ordinal) == true;
}
