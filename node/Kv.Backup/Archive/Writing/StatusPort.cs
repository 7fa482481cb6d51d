using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Answers GET /status and GET /metrics. It does without Kestrel, which kv-backup does not contain.</summary>
public sealed class StatusPort : IDisposable
{
    private const int ClientsMax = 16;
    private const int HeadBytesMax = 8192;

    private static readonly TimeSpan ClientLimit = TimeSpan.FromSeconds(2);

    private readonly TcpListener _listener;

    /// <exception cref="CommandFailedException">The address cannot be used.</exception>
    public StatusPort(IPEndPoint address)
    {
        try
        {
            _listener = new TcpListener(address);
            if (address.Address.Equals(IPAddress.Any) && Socket.OSSupportsIPv6)
            {
                // Listen on IPv6 too, as a member does for 0.0.0.0.
                _listener.Dispose();
                _listener = TcpListener.Create(address.Port);
            }

            _listener.Start();
        }
        catch (SocketException fault)
        {
            throw new CommandFailedException($"cannot listen on {address}: {fault.Message}");
        }
    }

    /// <summary>Ends only by cancellation.</summary>
    /// <param name="pages">Returns the text at a path, or null if there is none.</param>
    public Task ServeAsync(Func<string, string?> pages, CancellationToken cancellationToken) =>
        Task.WhenAll(Enumerable.Range(0, ClientsMax).Select(_ => AcceptAsync(pages, cancellationToken)));

    /// <summary>Formats the gauges that have a value in Prometheus's text format.</summary>
    public static string ToMetrics(params (string Name, string Help, double? Value)[] gauges)
    {
        var text = new StringBuilder();
        foreach ((string name, string help, double? value) in gauges.Where(each => each.Value is not null))
            text.Append(CultureInfo.InvariantCulture, $"# HELP {name} {help}\n# TYPE {name} gauge\n{name} {value}\n");
        return text.ToString();
    }

    public static double? Seconds(DateTime? time) => (time - DateTime.UnixEpoch)?.TotalSeconds;

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync(Func<string, string?> pages, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                using TcpClient client = await _listener.AcceptTcpClientAsync(cancellationToken);
                using var limit = new CancellationTokenSource(ClientLimit);
                await AnswerAsync(client.GetStream(), pages, limit.Token);
            }
            catch (Exception fault) when (fault is IOException or SocketException or OperationCanceledException)
            {
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
    }

    private static async Task AnswerAsync(Stream client, Func<string, string?> pages, CancellationToken token)
    {
        byte[] head = new byte[HeadBytesMax];
        int length = 0;
        while (head.AsSpan(0, length).IndexOf("\r\n\r\n"u8) < 0)
        {
            int count = length < head.Length ? await client.ReadAsync(head.AsMemory(length), token) : 0;
            if (count == 0)
                return;
            length += count;
        }

        string? page = Encoding.ASCII.GetString(head, 0, length).Split(' ', 3) is ["GET", var path, _]
            ? pages(path.Split('?')[0])
            : null;
        byte[] body = Encoding.UTF8.GetBytes(page ?? "Not found. Try /status or /metrics.\n");
        string start = $"HTTP/1.1 {(page is null ? "404 Not Found" : "200 OK")}\r\nConnection: close\r\n"
            + $"Content-Type: text/plain; charset=utf-8\r\nContent-Length: {body.Length}\r\n\r\n";
        await client.WriteAsync((byte[])[.. Encoding.ASCII.GetBytes(start), .. body], token);
    }
}
