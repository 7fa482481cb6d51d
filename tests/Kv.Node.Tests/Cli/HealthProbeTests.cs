using System.Net;
using Kv.Testing;
using Kv.Tools;

namespace Kv.Node.Tests.Cli;

public sealed class HealthProbeTests
{
    [Theory]
    [InlineData(200, 0)]
    [InlineData(503, 1)]
    public async Task The_exit_code_follows_the_HTTP_status(int status, int expected)
    {
        using HttpListener listener = Listen(out string url);
        Task answered = AnswerAsync(listener, status);
        var output = new StringWriter();

        int code = await HealthProbe.RunAsync(url + "health", output, TextWriter.Null, Eventually.Deadline);
        await answered;

        Assert.Equal(expected, code);
        Assert.Equal($"{status} as it is\n", output.ToString());
    }

    [Fact]
    public async Task An_unreachable_endpoint_fails_the_probe()
    {
        var error = new StringWriter();
        string url = $"http://127.0.0.1:{TestPorts.Next(IPAddress.Loopback)}/health";

        int code = await HealthProbe.RunAsync(url, TextWriter.Null, error);

        Assert.Equal(1, code);
        Assert.NotEmpty(error.ToString());
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("file:///etc/passwd")]
    [InlineData("")]
    public async Task An_invalid_URL_is_rejected(string url)
    {
        var error = new StringWriter();

        Assert.Equal(2, await HealthProbe.RunAsync(url, TextWriter.Null, error));
        Assert.Contains("expected an http or https URL", error.ToString(), StringComparison.Ordinal);
    }

    private static HttpListener Listen(out string url)
    {
        url = $"http://127.0.0.1:{TestPorts.Next(IPAddress.Loopback)}/";
        var listener = new HttpListener();
        listener.Prefixes.Add(url);
        listener.Start();
        return listener;
    }

    private static async Task AnswerAsync(HttpListener listener, int status)
    {
        HttpListenerContext context = await listener.GetContextAsync();
        context.Response.StatusCode = status;
        await context.Response.OutputStream.WriteAsync("as it is\n"u8.ToArray());
        context.Response.Close();
    }
}
