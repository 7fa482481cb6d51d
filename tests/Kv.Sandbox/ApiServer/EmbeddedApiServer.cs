using System.Net;
using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Access;
using Kv.Sandbox.ApiServer.Responses;
using Kv.Sandbox.ApiServer.Routing;
using Kv.Sandbox.ApiServer.Rules;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.ApiServer.Types;
using Kv.Sandbox.ApiServer.Verbs;
using Kv.Sandbox.Json;
using Kv.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Kv.Sandbox.ApiServer;

/// <summary>An in-process Kubernetes API server backed by kv-node, for evaluation and tests. It has the behaviour that
/// clients and operators rely on, but is not production-grade.</summary>
internal sealed class EmbeddedApiServer : IApiServer
{
    private static readonly string[] FirstNamespaces = ["default", "kube-system", "kube-public", "kube-node-lease"];

    private readonly StoreNode _node;
    private readonly ServerCertificate _certificate;
    private readonly ResourceHandler _resources;
    private readonly WebApplication _web;

    private EmbeddedApiServer(
        StoreNode node,
        ServerCertificate certificate,
        ServerParts parts,
        ResourceHandler resources,
        WebApplication web,
        Uri url)
    {
        _node = node;
        _certificate = certificate;
        Parts = parts;
        _resources = resources;
        _web = web;
        Url = url;
    }

    public Uri Url { get; }

    /// <summary>The CA certificate that clients must trust.</summary>
    public string AuthorityPem => _certificate.AuthorityPem;

    public Uri Store => _node.Url;

    /// <summary>The process that stores the objects.</summary>
    public int NodeProcessId => _node.ProcessId;

    /// <summary>The server's components, for tests that inject faults.</summary>
    internal ServerParts Parts { get; }

    /// <summary>Starts a server. The data directory may contain data from an earlier run.</summary>
    public static async Task<EmbeddedApiServer> StartAsync(
        ApiServerOptions options, CancellationToken cancellationToken)
    {
        StoreNode node = await StoreNode.StartAsync(options.DataDirectory, options.Address, cancellationToken);
        ServerCertificate? certificate = null;
        ObjectStore? store = null;
        try
        {
            store = new ObjectStore(node.Url);
            certificate = ServerCertificate.Create(options.Address);
            var parts = new ServerParts(
                store,
                new TypeTable(),
                new AccessRules(store),
                new Tokens(options.TokenKey, options.Tokens, TimeProvider.System),
                options.BookmarkInterval);
            var writer = new ObjectWriter(parts, new ServiceAddresses(options.Address.GetAddressBytes()[1]));
            var resources = new ResourceHandler(parts, writer);
            await LoadDefinitionsAsync(parts, cancellationToken);
            await CreateNamespacesAsync(parts, writer, cancellationToken);
            int port = options.Port > 0 ? options.Port : TestPorts.Next(options.Address);
            var url = new Uri($"https://{options.Address}:{port}");
            WebApplication web = Build(new IPEndPoint(options.Address, port), certificate);
            web.Run(new ApiRequestDispatcher(parts, resources, url.Authority).AnswerAsync);
            await web.StartAsync(cancellationToken);
            return new EmbeddedApiServer(node, certificate, parts, resources, web, url);
        }
        catch
        {
            store?.Dispose();
            certificate?.Dispose();
            await node.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        using (var atOnce = new CancellationTokenSource())
        {
            // Skip the graceful shutdown, because open watches would never finish.
            await atOnce.CancelAsync();
            await _web.StopAsync(atOnce.Token);
        }

        await _web.DisposeAsync();
        _resources.Dispose();
        Parts.Store.Dispose();
        _certificate.Dispose();
        await _node.DisposeAsync();
    }

    private static WebApplication Build(IPEndPoint endPoint, ServerCertificate certificate)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());

        // Leave signal handling to the host process.
        builder.Services.AddSingleton<IHostLifetime, SilentLifetime>();
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MinRequestBodyDataRate = null;
            kestrel.Limits.MinResponseDataRate = null;
            kestrel.Listen(endPoint, listen => listen.UseHttps(certificate.Certificate));
        });
        return builder.Build();
    }

    private static async Task LoadDefinitionsAsync(ServerParts parts, CancellationToken cancellationToken)
    {
        ResourceType definitions = parts.Types.FindKind("apiextensions.k8s.io/v1", "CustomResourceDefinition")!;
        StoredList all = await parts.Store.ListAsync(
            definitions.StoragePrefix, after: null, limit: 0, revision: 0, cancellationToken);
        foreach (StoredObject each in all.Objects)
            parts.Types.Replace(each.Value.Text("metadata", "name") ?? "", CustomTypes.Read(each.Value));
    }

    private static async Task CreateNamespacesAsync(
        ServerParts parts, ObjectWriter writer, CancellationToken cancellationToken)
    {
        ResourceType type = parts.Types.Find("", "v1", "namespaces")!;
        foreach (string name in FirstNamespaces)
        {
            JsonObject value = new() { ["metadata"] = new JsonObject { ["name"] = name } };
            try
            {
                await writer.CreateAsync(type, "", value, WriteOptions.Internal("kube-apiserver"), cancellationToken);
            }
            catch (RefusedException fault) when (fault.Code == 409)
            {
                // It exists from an earlier run.
            }
        }
    }
}
