using Kv.Kubernetes.Configuration;

namespace Kv.Kubernetes;

/// <summary>The exceptions with which a request to the API server can fail. A loop that must keep running retries
/// after these, and lets any other exception end it, because that would be a bug.</summary>
internal static class RequestFailures
{
    public static bool Include(Exception exception)
    {
        bool isUnanswered = exception is HttpRequestException or IOException or TimeoutException;
        return isUnanswered || exception is KubernetesException or KubeConfigException;
    }
}
