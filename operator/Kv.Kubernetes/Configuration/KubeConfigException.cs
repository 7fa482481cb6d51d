namespace Kv.Kubernetes.Configuration;

/// <summary>The configuration is unusable: a file is missing or invalid, a name is undefined, or a plugin failed.
/// </summary>
public sealed class KubeConfigException : Exception
{
    public KubeConfigException(string message)
        : base(message)
    {
    }

    public KubeConfigException(string message, Exception cause)
        : base(message, cause)
    {
    }
}
