using System.Net;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Dashboard;

/// <summary>Keeps one local port connected to the status page of whichever operator pod leads.</summary>
/// <param name="kubectl">Calls the API server in the operator's namespace.</param>
/// <param name="port">The local port. If it is 0, the first forward picks a free port, and later ones reuse it.</param>
internal sealed class PageForward(Kubectl kubectl, int port) : IDisposable
{
    private static readonly TimeSpan AnswerMax = TimeSpan.FromSeconds(10);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = AnswerMax };
    private ForwardedPort? _forward;
    private OperatorPod? _target;

    /// <summary>The address of the page. It never changes after the first forward.</summary>
    public Uri Address { get; private set; } = new($"http://{IPAddress.Loopback}:{port}/");

    /// <summary>Makes sure that the port leads to the present leader, and that the leader's page answers. If no leader
    /// is found, an existing forward stays open.</summary>
    /// <returns>The name of the leader's pod.</returns>
    public async Task<string> FollowLeaderAsync()
    {
        OperatorPod leader = await OperatorPod.FindLeaderAsync(kubectl);

        // kubectl does not always notice that its pod has restarted or that its connection is dead, so ask the page.
        if (leader == _target && await FindProblemAsync() is null)
            return leader.Name;

        Close();
        _forward = await ForwardedPort.OpenAtAsync(kubectl, leader.Name, leader.Port, Address.Port);
        (_target, Address) = (leader, new Uri($"http://{_forward.Address}/"));
        return await FindProblemAsync() is { } problem
            ? throw new PluginException($"the status page of {leader.Name} {problem}")
            : leader.Name;
    }

    public void Dispose()
    {
        Close();
        _http.Dispose();
    }

    private void Close()
    {
        _forward?.Dispose();
        (_forward, _target) = (null, null);
    }

    /// <summary>Returns what is wrong with the page, as the end of a sentence. Returns null if it answers.</summary>
    private async Task<string?> FindProblemAsync()
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Head, Address);
            using HttpResponseMessage response = await _http.SendAsync(request, kubectl.Interrupted);
            return response.StatusCode switch
            {
                HttpStatusCode.OK => null,
                HttpStatusCode.NotFound =>
                    "is turned off. To turn it on, set config.statusPage=true in the values of the operator's chart",
                var other => $"answers with the HTTP status {(int)other}",
            };
        }
        catch (Exception exception) when (exception is HttpRequestException or { InnerException: TimeoutException })
        {
            return "does not answer. The operator may be starting, or its config.listenAddress may exclude localhost";
        }
    }
}
