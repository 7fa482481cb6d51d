using System.Net.Sockets;
using System.Text;
using Kv.Primitives;
using Kv.Tools;
using Microsoft.Extensions.Primitives;

namespace Kv.Server.Http;

/// <summary>The image's health check. Its command knows neither the member's URLs nor a client certificate, so the
/// member sends its answer to <c>/health</c> to each connection on a Unix socket, and reads nothing from it.
/// <code>
/// 200 {"health":"true","reason":""}
/// </code></summary>
internal static class HealthSocket
{
    private const int ExitFailed = 1;
    private const string DefaultUrl = "http://127.0.0.1:2379/health";

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly PlainRequest Health = new("GET", "/health", _ => StringValues.Empty, _ => "");

    /// <summary>Only the default image sets this variable.</summary>
    public static bool IsEnabled => Environment.GetEnvironmentVariable("KV_HEALTH_SOCKET") == "true";

    /// <summary>An abstract socket needs no writable folder. Containers that share a network also share these names, so
    /// the name includes the mount namespace.</summary>
    public static UnixDomainSocketEndPoint OfThisContainer()
    {
        var mounts = new FileInfo("/proc/self/ns/mnt");
        return new UnixDomainSocketEndPoint($"\0kv-node-health-{mounts.LinkTarget}");
    }

    /// <summary>Answers one connection at a time, until the token is cancelled.</summary>
    public static async Task ServeAsync(
        UnixDomainSocketEndPoint endPoint,
        Func<PlainRequest, CancellationToken, ValueTask<PlainResponse>> answer,
        CancellationToken cancellationToken)
    {
        using Socket? listener = TryListen(endPoint);
        if (listener is null)
            return;

        while (true)
        {
            try
            {
                using Socket probe = await listener.AcceptAsync(cancellationToken);
                PlainResponse response = await answer(Health, cancellationToken);
                string line = $"{response.Status} {Encoding.UTF8.GetString(response.Body.Span).TrimEnd()}\n";
                await probe.SendAsync(Encoding.UTF8.GetBytes(line), cancellationToken);
            }
            catch (SocketException fault) when (fault.SocketErrorCode == SocketError.Shutdown)
            {
                // The probe has timed out.
            }
            catch (SocketException)
            {
                await Task.Delay(RetryDelay, cancellationToken); // for example, no file descriptor is free
            }
        }
    }

    /// <summary>The <c>probe</c> command without a URL. If no member listens on the socket, it checks the default
    /// client URL, because the container may run the gateway.</summary>
    /// <returns>The exit code: 0 if the member is healthy, otherwise 1.</returns>
    public static async Task<int> ProbeAsync(UnixDomainSocketEndPoint endPoint, TextWriter output, TextWriter error)
    {
        using var timeout = new CancellationTokenSource(AnswerTimeout);
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(endPoint, timeout.Token);
            using var reader = new StreamReader(new NetworkStream(socket));
            string line = await reader.ReadToEndAsync(timeout.Token);
            await output.WriteAsync(line);
            return line.StartsWith("200 ", StringComparison.Ordinal) ? 0 : ExitFailed;
        }
        catch (SocketException fault) when (fault.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return await HealthProbe.RunAsync(DefaultUrl, output, error);
        }
        catch (Exception fault) when (fault is SocketException or IOException or OperationCanceledException)
        {
            await error.WriteLineAsync($"The member did not answer the health check: {fault.Message}");
            return ExitFailed;
        }
    }

    /// <summary>A member must serve without this socket. A security profile may forbid it, or another member in the
    /// container may have taken its name. The check then reports on that member.</summary>
    private static Socket? TryListen(UnixDomainSocketEndPoint endPoint)
    {
        Socket? listener = null;
        try
        {
            listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            listener.Bind(endPoint);
            listener.Listen();
            return listener;
        }
        catch (SocketException)
        {
            listener?.Dispose();
            return null;
        }
    }
}
