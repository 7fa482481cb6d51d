using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Clusters.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;

namespace Kv.Operator.Tests.Fleet;

/// <summary>One server that answers for the members and archivers of many clusters. Members share an address, and are
/// told apart by the name that the operator asks for. Each presents its cluster's certificate, and asks for the
/// operator's.</summary>
internal sealed class FleetMembers(IKubernetesClient client, int clusters) : IAsyncDisposable
{
    public static readonly IPAddress MemberAddress = IPAddress.Parse("127.88.0.1");

    private readonly FleetStore[] _stores =
        [.. Enumerable.Range(0, clusters).Select(number => new FleetStore(new FleetNames(number)))];

    private readonly ConcurrentDictionary<int, SslServerAuthenticationOptions> _identities = new();
    private readonly DateTime _startedAt = DateTime.UtcNow;
    private WebApplication? _server;

    public FleetStore StoreOf(int cluster) => _stores[cluster];

    public async Task StartAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            var tls = new TlsHandshakeCallbackOptions { OnConnection = IdentifyAsync };
            kestrel.Listen(MemberAddress, ClusterLayout.ClientPort, port => port.UseHttps(tls));
            for (int cluster = 0; cluster < clusters; cluster++)
                kestrel.Listen(new FleetNames(cluster).Archiver, ClusterLayout.MetricsPort);
        });
        builder.Services.AddSingleton(this).AddRouting().AddGrpc();
        _server = builder.Build();
        _server.MapGrpcService<FleetServices.State>();
        _server.MapGrpcService<FleetServices.LoginChecks>();
        _server.MapGrpcService<FleetServices.Usage>();
        _server.MapGrpcService<FleetServices.Membership>();
        _server.MapGrpcService<FleetServices.Users>();
        _server.MapGet("/status", ReportAsArchiverAsync);
        await _server.StartAsync();
    }

    /// <summary>Finds the cluster that a call is for. If it is hung, waits until the caller gives up.</summary>
    public async Task<FleetStore> AskAsync(ServerCallContext context)
    {
        FleetStore store = _stores[FleetNames.Of(context.Host).Number];
        if (store.IsHung)
            await new TaskCompletionSource().Task.WaitAsync(context.CancellationToken);
        return store;
    }

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
            await _server.DisposeAsync();
    }

    [System.Diagnostics.CodeAnalysis.SuppressMessage(
        "Security", "CA5359", Justification = "A simulated member accepts any client.")]
    private async ValueTask<SslServerAuthenticationOptions> IdentifyAsync(TlsHandshakeCallbackContext handshake)
    {
        var names = FleetNames.Of(handshake.ClientHelloInfo.ServerName);
        if (_identities.TryGetValue(names.Number, out SslServerAuthenticationOptions? known))
            return known;

        V1Secret secret = await client.GetAsync<V1Secret>($"{names.Cluster}-client-tls", names.Namespace)
            ?? throw new InvalidOperationException($"{names.Cluster} has no certificate.");
        var certificate = X509Certificate2.CreateFromPem(secret.Text("tls.crt"), secret.Text("tls.key"));
        return _identities[names.Number] = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(certificate, [], offline: true),
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            ClientCertificateRequired = true,
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                DisableCertificateDownloads = true,
                RevocationMode = X509RevocationMode.NoCheck,
            },
            RemoteCertificateValidationCallback = (_, _, _, _) => true,
        };
    }

    private Task ReportAsArchiverAsync(HttpContext request)
    {
        var names = FleetNames.OfArchiver(request.Connection.LocalIpAddress!);
        return request.Response.WriteAsJsonAsync(new
        {
            timeline = 1,
            clusterId = $"{names.ClusterId:x}",
            from = _startedAt,
            fromRevision = 1,
            until = DateTime.UtcNow,
            untilRevision = 1,
        });
    }
}
