using System.Net;
using Kv.Operator.Api;
using Kv.Operator.StatusPage;
using Kv.Testing;
using Microsoft.AspNetCore.Http;

namespace Kv.Operator.Tests.StatusPage;

[Quick]
public sealed class PageAccessTests
{
    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1", 200)]
    [InlineData("::ffff:127.0.0.1", "::ffff:127.0.0.1", 200)]
    [InlineData("::1", "::1", 200)]
    [InlineData("10.0.0.9", "10.0.0.7", 403)]
    [InlineData("::ffff:127.0.0.6", "::ffff:10.0.0.7", 403)]
    public async Task The_page_and_its_stream_answer_only_through_a_port_forward(string from, string to, int status)
    {
        var page = new StatusPageEndpoints(() => new PageData(), TimeProvider.System, CancellationToken.None);
        foreach (RequestDelegate route in (RequestDelegate[])[page.ShowAsync, page.StreamEventsAsync])
        {
            var context = new DefaultHttpContext
            {
                Request = { Method = status == 200 ? "HEAD" : "GET" },
                Connection = { RemoteIpAddress = IPAddress.Parse(from), LocalIpAddress = IPAddress.Parse(to) },
            };
            using var body = new MemoryStream();
            context.Response.Body = body;

            await route(context).WaitAsync(TimeSpan.FromSeconds(30));

            Assert.Equal((status, 0L), (context.Response.StatusCode, body.Length));
        }
    }

    [Fact]
    public void The_page_shows_no_login_of_an_endpoint()
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Status.Message = "Cannot write to s3://backups/ at https://admin:p@ss@minio:9000.";

        string html = $"{PageView.Of(new PageData { Clusters = [cluster] }).Write()}";

        Assert.Contains("at https://minio:9000.", html, StringComparison.Ordinal);
    }
}
