using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer;
using Kv.Sandbox.ApiServer.Access;
using Kv.Sandbox.Client;
using Kv.Sandbox.ControlPlane;
using Kv.Sandbox.Kubelet;
using Kv.Sandbox.Processes;

namespace Kv.Sandbox.Cluster;

/// <summary>A small Kubernetes cluster in one process: API server, kubelet, and controllers for pods, volumes and
/// Services. For evaluation and tests, not for production.</summary>
internal sealed class SandboxCluster : IAsyncDisposable
{
    private readonly NetworkClaim _network;
    private readonly IApiServer _server;
    private readonly ClusterParts _parts;

    private SandboxCluster(
        NetworkClaim network, IApiServer server, SandboxClient client, ClusterParts parts, string kubeconfig)
    {
        _network = network;
        _server = server;
        Client = client;
        _parts = parts;
        KubeconfigPath = kubeconfig;
    }

    public Uri Url => _server.Url;

    public string AuthorityPem => _server.AuthorityPem;

    /// <summary>The embedded API server, for tests that inject faults.</summary>
    /// <exception cref="InvalidCastException">The sandbox uses the upstream kube-apiserver.</exception>
    internal EmbeddedApiServer Server => (EmbeddedApiServer)_server;

    /// <summary>An administrator client.</summary>
    public SandboxClient Client { get; }

    /// <summary>The kubeconfig of the administrator.</summary>
    public string KubeconfigPath { get; }

    /// <summary>The file that sandbox processes see as /etc/hosts.</summary>
    public string HostsPath => Path.Combine(_parts.Directory, HostsFile.FileName);

    /// <exception cref="IOException">There are too many sandboxes on this machine.</exception>
    public static async Task<SandboxCluster> StartAsync(SandboxOptions options, CancellationToken cancellationToken)
    {
        const byte Loopback = 127;
        const byte Private = 10;
        byte first = options.UpstreamControlPlane is null ? Loopback : Private;
        var network = NetworkClaim.Take();
        try
        {
            SandboxOptions placed = options with { Network = new SandboxNetwork(first, network.Network) };
            return await StartAsync(placed, network, cancellationToken);
        }
        catch
        {
            network.Dispose();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _parts.DisposeAsync();
        Client.Dispose();
        await _server.DisposeAsync();
        _network.Dispose();
    }

    private static async Task<SandboxCluster> StartAsync(
        SandboxOptions options, NetworkClaim network, CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(options.Directory);
        string token = RandomNumberGenerator.GetHexString(40, lowercase: true);
        IApiServer server = await StartServerAsync(options, token, cancellationToken);
        var client = new SandboxClient(server.Url, server.AuthorityPem, token);
        ClusterParts? parts = null;
        try
        {
            string kubeconfig = Path.Combine(options.Directory, "kubeconfig");
            Kubeconfig.Write(kubeconfig, server.Url, server.AuthorityPem, token);
            parts = new ClusterParts(client, server.Url, server.AuthorityPem, options);
            await parts.StartAsync(cancellationToken);
            await CreateStorageClassAsync(client, cancellationToken);
            return new SandboxCluster(network, server, client, parts, kubeconfig);
        }
        catch
        {
            if (parts is not null)
                await parts.DisposeAsync();
            client.Dispose();
            await server.DisposeAsync();
            throw;
        }
    }

    private static async Task<IApiServer> StartServerAsync(
        SandboxOptions options, string token, CancellationToken cancellationToken)
    {
        var administrator = Identity.Administrator("sandbox-admin");
        if (options.UpstreamControlPlane is { } programs)
        {
            return await UpstreamControlPlane.StartAsync(
                programs, Path.Combine(options.Directory, "kubernetes"), options.Network, [(token, administrator)],
                cancellationToken);
        }

        return await EmbeddedApiServer.StartAsync(
            new ApiServerOptions
            {
                DataDirectory = Path.Combine(options.Directory, "store"),
                Address = options.Network.Server,
                TokenKey = RandomNumberGenerator.GetBytes(32),
                Tokens = new Dictionary<string, Identity> { [token] = administrator },
                BookmarkInterval = options.BookmarkInterval,
            },
            cancellationToken);
    }

    private static async Task CreateStorageClassAsync(SandboxClient client, CancellationToken cancellationToken)
    {
        string path = ObjectPath.Of("storage.k8s.io/v1", "storageclasses");
        if (await client.FindAsync(path + "/directory", cancellationToken) is not null)
            return;
        await client.CreateAsync(path, new JsonObject
        {
            ["metadata"] = new JsonObject
            {
                ["name"] = "directory",
                ["annotations"] = new JsonObject { ["storageclass.kubernetes.io/is-default-class"] = "true" },
            },
            ["provisioner"] = Loops.VolumeLoop.Provisioner,
            ["volumeBindingMode"] = "WaitForFirstConsumer",
            ["reclaimPolicy"] = "Delete",
            ["allowVolumeExpansion"] = true,
        }, cancellationToken);
    }
}
