using Kv.Sandbox.ApiServer;
using Kv.Sandbox.ApiServer.Access;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Client;
using Kv.Sandbox.Processes;
using Kv.Testing;

namespace Kv.Sandbox.ControlPlane;

/// <summary>Runs the upstream API server, controller manager and scheduler, with kv-node in place of etcd.</summary>
internal sealed class UpstreamControlPlane : IApiServer
{
    private static readonly TimeSpan StartMax = TimeSpan.FromMinutes(2);

    private readonly Stack<IAsyncDisposable> _running = new();

    private UpstreamControlPlane(Uri url, Uri store, string authorityPem)
    {
        Url = url;
        Store = store;
        AuthorityPem = authorityPem;
    }

    /// <summary>The folder with the binaries, from <c>KV_KUBERNETES</c>; null if tests should not use them.</summary>
    public static string? Folder { get; } =
        Environment.GetEnvironmentVariable("KV_KUBERNETES") is { Length: > 0 } folder ? Path.GetFullPath(folder) : null;

    public Uri Url { get; }

    public string AuthorityPem { get; }

    public Uri Store { get; }

    /// <summary>Starts the control plane and waits until the API server is ready.</summary>
    /// <param name="programs">The folder with the binaries.</param>
    /// <param name="directory">The folder for data, keys and settings.</param>
    /// <param name="tokens">Static tokens; the first is the administrator's.</param>
    public static async Task<UpstreamControlPlane> StartAsync(
        string programs,
        string directory,
        SandboxNetwork network,
        IReadOnlyList<(string Token, Identity Owner)> tokens,
        CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(directory, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        using var certificate = ServerCertificate.Create(network.Server);
        int port = TestPorts.Next(network.Server);
        var url = new Uri($"https://{network.Server}:{port}");
        var files = ControlFiles.Write(directory, certificate, url, tokens);
        StoreNode store =
            await StoreNode.StartAsync(Path.Combine(directory, "store"), network.Server, cancellationToken);
        var server = new UpstreamControlPlane(url, store.Url, certificate.AuthorityPem);
        server._running.Push(store);
        try
        {
            ServerProcess api = server.Start(programs, "kube-apiserver",
            [
                $"--etcd-servers={store.Url}",
                $"--bind-address={network.Server}",
                $"--advertise-address={network.Server}",
                $"--secure-port={port}",
                $"--tls-cert-file={files.Certificate}",
                $"--tls-private-key-file={files.Key}",
                $"--token-auth-file={files.Tokens}",
                "--authorization-mode=Node,RBAC",
                $"--service-cluster-ip-range={network.ServiceRange}",
                "--service-account-issuer=https://kubernetes.default.svc",
                $"--service-account-key-file={files.Key}",
                $"--service-account-signing-key-file={files.Key}",
                "--endpoint-reconciler-type=none",
                "--allow-privileged=true",
            ]);
            await UntilReadyAsync(server, api, tokens[0].Token, cancellationToken);
            server.Start(programs, "kube-controller-manager",
            [
                $"--kubeconfig={files.Kubeconfig}",
                $"--service-account-private-key-file={files.Key}",
                $"--root-ca-file={files.Authority}",
                "--leader-elect=false",
                "--secure-port=0",
            ]);
            server.Start(programs, "kube-scheduler",
                [$"--kubeconfig={files.Kubeconfig}", "--leader-elect=false", "--secure-port=0"]);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        while (_running.TryPop(out IAsyncDisposable? last))
            await last.DisposeAsync();
    }

    private ServerProcess Start(string programs, string name, IReadOnlyList<string> arguments)
    {
        var process = ServerProcess.Start(Path.Combine(programs, name), arguments);
        _running.Push(process);
        return process;
    }

    private static async Task UntilReadyAsync(
        UpstreamControlPlane server, ServerProcess api, string token, CancellationToken cancellationToken)
    {
        using var client = new SandboxClient(server.Url, server.AuthorityPem, token);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(StartMax);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        string said = "";
        try
        {
            while (said != "ok")
            {
                await timer.WaitForNextTickAsync(timeout.Token);
                if (api.Ready.IsFaulted)
                    await api.Ready;
                said = await ReadyzAsync(client, timeout.Token);
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new IOException($"The API server is not ready: {said}\n{api.LastLines}");
        }
    }

    private static async Task<string> ReadyzAsync(SandboxClient client, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetTextAsync("/readyz", cancellationToken);
        }
        catch (HttpRequestException fault)
        {
            return fault.Message;
        }
    }
}
