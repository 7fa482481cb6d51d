using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.ApiServer;
using Kv.Sandbox.ApiServer.Access;
using Kv.Sandbox.Client;
using Kv.Sandbox.ControlPlane;
using Kv.Sandbox.Json;
using Kv.Sandbox.Processes;
using Kv.Testing;

[assembly: AssemblyFixture(typeof(SharedApiServer))]

namespace Kv.Operator.Tests.Sandbox;

/// <summary>One lazily started API server for all tests in this assembly. It is the sandbox's, or the upstream
/// kube-apiserver as a reference if <c>KV_KUBERNETES</c> is set.</summary>
public sealed class SharedApiServer : IAsyncDisposable
{
    internal const string AdminToken = "admin-of-the-tests";
    internal const string GuestToken = "guest-of-the-tests";

    private readonly TempDirectory _folder = new();
    private readonly Lazy<Task> _started;
    private readonly Lazy<Task> _defined;
    private IApiServer? _server;
    private SandboxClient? _client;
    private int _namespaces;

    public SharedApiServer()
    {
        _started = new Lazy<Task>(StartAsync);
        _defined = new Lazy<Task>(DefineAsync);
    }

    internal IApiServer Server => _server!;

    /// <summary>An administrator client.</summary>
    internal SandboxClient Client => _client!;

    internal Kubectl Kubectl { get; private set; } = null!;

    /// <summary>A client for the user "guest", which has only explicitly granted permissions.</summary>
    internal SandboxClient Guest { get; private set; } = null!;

    public Task StartedAsync() => _started.Value;

    /// <summary>Installs the operator's CRDs, once.</summary>
    internal Task ClustersDefinedAsync() => _defined.Value;

    /// <summary>Creates a unique namespace.</summary>
    internal async Task<string> NamespaceAsync()
    {
        string name = $"test-{Interlocked.Increment(ref _namespaces)}";
        await Client.MakeNamespaceAsync(name);
        if (UpstreamControlPlane.Folder is null)
            return name;

        // Pods are rejected until a controller has created the namespace's default service account.
        string account = ObjectPath.Core("serviceaccounts", name) + "/default";
        await Eventually.IsAsync(async () => await Client.FindAsync(account) is not null);
        return name;
    }

    public async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        Guest?.Dispose();
        if (_server is not null)
            await _server.DisposeAsync();
        _folder.Dispose();
    }

    private async Task DefineAsync()
    {
        string path = ObjectPath.Of("apiextensions.k8s.io/v1", "customresourcedefinitions");
        foreach (JsonObject definition in CrdFiles.All().SelectMany(file => YamlReader.Read(file.Text)))
        {
            try
            {
                await Client.CreateAsync(path, definition);
            }
            catch (ApiFaultException exception) when (exception.Reason == "AlreadyExists")
            {
                // Another test has already applied the CRD.
            }

            string plural = definition.Text("spec", "names", "plural")!;
            await ServedKind.AwaitAsync(Client, ObjectPath.Of("kvoperator.io/v1", plural));
        }
    }

    private async Task StartAsync()
    {
        byte second = (byte)(200 + (Environment.ProcessId % 50));
        (string Token, Identity Owner)[] tokens =
        [
            (AdminToken, Identity.Administrator("admin")),
            (GuestToken, new Identity("guest", [Identity.Authenticated])),
        ];
        if (UpstreamControlPlane.Folder is { } programs)
        {
            _server = await UpstreamControlPlane.StartAsync(
                programs, _folder["kubernetes"], new SandboxNetwork(10, second), tokens, CancellationToken.None);
        }
        else
        {
            _server = await EmbeddedApiServer.StartAsync(
                new ApiServerOptions
                {
                    DataDirectory = _folder["store"],
                    Address = new SandboxNetwork(127, second).Server,
                    TokenKey = new byte[32],
                    Tokens = tokens.ToDictionary(each => each.Token, each => each.Owner),
                    BookmarkInterval = TimeSpan.FromMilliseconds(200),
                },
                CancellationToken.None);
        }

        _client = new SandboxClient(_server.Url, _server.AuthorityPem, AdminToken);
        Guest = new SandboxClient(_server.Url, _server.AuthorityPem, GuestToken);
        string kubeconfig = _folder["kubeconfig"];
        Kubeconfig.Write(kubeconfig, _server.Url, _server.AuthorityPem, AdminToken);
        Kubectl = new Kubectl(kubeconfig, _folder["cache"]);
    }
}
