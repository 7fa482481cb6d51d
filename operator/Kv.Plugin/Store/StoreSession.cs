using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Etcdserverpb;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Kv.Client;
using Kv.Client.Tls;
using Kv.Ctl;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Store;

/// <summary>A connection to one member through a forwarded port, with the credentials that the member needs.</summary>
internal sealed class StoreSession(
    Kubectl kubectl, string pod, ForwardedPort port, Credentials credentials, bool usesTls) : IDisposable
{
    private const int ClientPort = 2379;

    private static readonly TimeSpan LoginTrialMax = TimeSpan.FromSeconds(15);

    /// <summary>The ETCDCTL variables that are taken from the user's environment. All others are ignored, because they
    /// may be meant for another cluster.</summary>
    private static readonly string[] Inherited =
        ["ETCDCTL_WRITE_OUT", "ETCDCTL_COMMAND_TIMEOUT", "ETCDCTL_DIAL_TIMEOUT"];

    private ForwardedPort _port = port;
    private GrpcChannel? _channel;

    private string Endpoint => $"{(usesTls ? "https" : "http")}://{_port.Address}";

    /// <summary>Chooses a member's pod, finds the credentials, and forwards a port to the pod.</summary>
    /// <param name="member">The member to connect to. If it is null, the leader is preferred, and otherwise any running
    /// member is used.</param>
    public static async Task<StoreSession> OpenAsync(Kubectl kubectl, string name, string? member, string? secret)
    {
        Task<JsonNode?> listing = kubectl.FindAsync("pods", $"--selector={ClusterView.PodsOf(name)}");
        ClusterView cluster = await ClusterView.ReadAsync(kubectl, name);
        if (cluster.IsAsleep)
            throw new PluginException(cluster.HibernationNotice);
        Credentials credentials = await Credentials.FindAsync(kubectl, cluster, secret);
        JsonNode pod = ChoosePod((await listing).Items("items"), cluster, member) ?? throw new PluginException(
            $"{member ?? name} has no running pod, or you are not allowed to list pods. Run kubectl kv status " +
            cluster.Arguments);

        // The port is forwarded to localhost, so verify the certificate against the member's advertised host name,
        // which the certificates of all issuers contain.
        Match domain = Regex.Match(pod["spec"]!.ToJsonString(), $@"\.{name}-peers\.[-.\w]+(?=:{ClientPort})");
        credentials.ServerName =
            pod.Name() + (domain.Success ? domain.Value : $".{name}-peers.{cluster.Namespace}.svc");
        ForwardedPort port = await ForwardedPort.OpenAsync(kubectl, pod.Name(), ClientPort);
        return new StoreSession(kubectl, pod.Name(), port, credentials, cluster.UsesTls);
    }

    public async Task<int> RunEtcdctlAsync(string[] arguments, CancellationToken cancellationToken)
    {
        bool IsGiven(string flag) => arguments.Any(each => each.Split('=')[0] == flag);
        var variables = Inherited.Where(name => Environment.GetEnvironmentVariable(name) != null)
            .ToDictionary(name => name, name => Environment.GetEnvironmentVariable(name)!);
        variables["ETCDCTL_ENDPOINTS"] = Endpoint;
        if (usesTls && !IsGiven("--cacert"))
            variables["ETCDCTL_CACERT"] = Credentials.FromSecret;
        if (usesTls && credentials.HasCertificate && !IsGiven("--cert"))
            variables["ETCDCTL_CERT"] = variables["ETCDCTL_KEY"] = Credentials.FromSecret;
        bool hasOwnUser = IsGiven("--user") || IsGiven("--cert");
        if (!hasOwnUser && await ChooseLoginAsync(cancellationToken) is { } login)
            (variables["ETCDCTL_USER"], variables["ETCDCTL_PASSWORD"]) = (login.User, login.Password);

        using var finished = new CancellationTokenSource();
        Task keeping = KeepPortForCleanupAsync(cancellationToken, finished.Token);
        try
        {
            return await Etcdctl.RunEmbeddedAsync(arguments, variables, credentials, RefuseOffline, cancellationToken);
        }
        finally
        {
            await finished.CancelAsync();
            await keeping.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async Task<CallInvoker> ConnectAsync(CancellationToken cancellationToken)
    {
        _channel = OpenChannel();
        if (await ChooseLoginAsync(cancellationToken) is not { } login)
            return _channel.CreateCallInvoker();
        string? token = await LogInAsync(login, new CallOptions(cancellationToken: cancellationToken));
        return token is null ? _channel.CreateCallInvoker() : _channel.Intercept(_ => Logins.HeadersOf(token)!);
    }

    public void Dispose()
    {
        _channel?.Dispose();
        _port.Dispose();
    }

    /// <summary>Chooses among the running pods, and returns null if none runs. A pod that is not being deleted is
    /// preferred, then a ready pod, and then the leader's pod.</summary>
    private static JsonNode? ChoosePod(JsonNode[] pods, ClusterView cluster, string? member) => pods
        .Where(pod => pod.Text("status.phase") == "Running")
        .Where(pod => member is null || pod.Name() == member)
        .OrderBy(pod => pod.At("metadata.deletionTimestamp") is not null)
        .ThenBy(pod => !MemberPods.IsReady(pod))
        .ThenBy(pod => pod.Name() != cluster.Status.Text(StatusField.Leader))
        .FirstOrDefault();

    private static int RefuseOffline(IReadOnlyList<string> arguments, TextWriter output, TextWriter error)
    {
        error.WriteLine("Error: this command works on local files. Run it with etcdutl or kv-node.");
        return 1;
    }

    /// <summary>Forwards the port again if an interruption has ended kubectl too, as Ctrl-C does. An interrupted
    /// etcdctl still needs the port, for example to release a lock or to delete the keys of a check.</summary>
    /// <param name="finished">Cancelled when etcdctl has ended, and needs no port.</param>
    private async Task KeepPortForCleanupAsync(CancellationToken interrupted, CancellationToken finished)
    {
        await Task.WhenAny(Task.Delay(Timeout.InfiniteTimeSpan, interrupted)).WaitAsync(finished);
        for (int restarts = 0; restarts < Kubectl.RestartsMax; restarts++)
        {
            await _port.Ended.WaitAsync(finished);
            _port.Dispose();
            try
            {
                _port = await ForwardedPort.OpenAsync(
                    kubectl with { Interrupted = finished }, pod, ClientPort, new Uri(Endpoint).Port);
            }
            catch (PluginException)
            {
                // etcdctl reports what it cannot do without the port.
            }
        }
    }

    /// <summary>Returns null if the cluster needs no login, or if the user may read none.</summary>
    private async Task<Login?> ChooseLoginAsync(CancellationToken cancellationToken)
    {
        if (credentials.Logins.Count == 0 || await IsAuthOffAsync(cancellationToken))
            return null;
        var options = new CallOptions(deadline: DateTime.UtcNow + LoginTrialMax, cancellationToken: cancellationToken);
        return await Login.ChooseAsync(credentials.Logins, login => LogInAsync(login, options), Console.Error);
    }

    private Task<string?> LogInAsync(Login login, CallOptions options) => Logins.TokenAsync(
        new Auth.AuthClient(_channel), new() { Name = login.User, Password = login.Password }, options);

    // Asks the member whether authentication is off. A cluster can have a login Secret before authentication is on, and
    // the member would then refuse the login.
    private async Task<bool> IsAuthOffAsync(CancellationToken cancellationToken)
    {
        _channel ??= OpenChannel();
        try
        {
            return !(await new Auth.AuthClient(_channel).AuthStatusAsync(
                new(), deadline: DateTime.UtcNow.AddSeconds(5), cancellationToken: cancellationToken)).Enabled;
        }
        catch (RpcException)
        {
            return false; // The command itself reports what is wrong.
        }
    }

    private GrpcChannel OpenChannel()
    {
        var handler = new SocketsHttpHandler { UseProxy = false, SslOptions = usesTls ? TlsOptions() : new() };
        return GrpcChannel.ForAddress(
            Endpoint, new() { HttpHandler = handler, DisposeHttpClient = true, MaxReceiveMessageSize = null });
    }

    private SslClientAuthenticationOptions TlsOptions()
    {
        const string Secret = Credentials.FromSecret;
        TrustAnchors anchors = credentials.ReadAuthorities(Secret);
        return new SslClientAuthenticationOptions
        {
            CertificateChainPolicy = ChainPolicies.TrustingNothing(),
            ClientCertificateContext = credentials.HasCertificate ? credentials.ReadIdentity(Secret, Secret) : null,
            RemoteCertificateValidationCallback = (_, certificate, chain, _) => IsTrusted(certificate, chain),
        };

        bool IsTrusted(X509Certificate? certificate, X509Chain? chain)
        {
            if (certificate is not X509Certificate2 leaf || chain is null)
                return false;
            return leaf.MatchesHostname(credentials.ServerName!)
                && anchors.FindFault(leaf, chain, CertificateUse.Serving) is null;
        }
    }
}
