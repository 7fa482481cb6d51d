namespace Kv.Sandbox.ApiServer;

/// <summary>A Kubernetes API server that a sandbox owns and stops.</summary>
internal interface IApiServer : IAsyncDisposable
{
    Uri Url { get; }

    /// <summary>The CA certificate that clients must trust.</summary>
    string AuthorityPem { get; }

    /// <summary>The URL of the kv-node that stores the objects.</summary>
    Uri Store { get; }
}
