using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Node.Tests.Store;
using Kv.Store;
using GrpcWire = Kv.Node.Tests.Grpc.Wire;

namespace Kv.Node.Tests.Calls;

/// <summary>etcd 3.6 changed the codes of three errors, and Go's client knows only those of its own version.</summary>
public sealed class ClientVersionTests
{
    private const string Go = "grpc-go/1.59.0";

    [Theory]
    [InlineData(Go, null, StatusCode.Unavailable)]
    [InlineData(Go, "3.4", StatusCode.Unavailable)]
    [InlineData(Go, "3.5", StatusCode.Unavailable)]
    [InlineData(Go, "3.6", StatusCode.FailedPrecondition)]
    [InlineData(Go, "3.7", StatusCode.FailedPrecondition)]
    [InlineData(Go, "3.10", StatusCode.FailedPrecondition)]
    [InlineData(Go, "unknown", StatusCode.FailedPrecondition)]
    [InlineData("grpc-python/1.60.0", null, StatusCode.FailedPrecondition)]
    public async Task A_learner_refuses_with_the_code_that_the_client_knows(
        string userAgent, string? version, StatusCode expected)
    {
        await using CallServer server = await CallServer.StartAsync();
        server.BecomeLearner();
        using var http = new HttpClient();
        http.DefaultRequestHeaders.TryAddWithoutValidation("user-agent", userAgent);
        if (version is not null)
            http.DefaultRequestHeaders.Add("client-api-version", version);
        (string Method, IMessage Request)[] calls =
        [
            ("KV/Put", Some.Put("a")),
            ("KV/Range", Some.Range("a")),
            ("Lease/LeaseKeepAlive", new LeaseKeepAliveRequest()),
        ];

        foreach ((string method, IMessage message) in calls)
        {
            using HttpRequestMessage request =
                GrpcWire.Request($"{server.Address}/etcdserverpb.{method}", GrpcWire.Frame(message.ToByteArray()));
            using HttpResponseMessage response = await http.SendAsync(request);
            Assert.Equal(new Status(expected, "etcdserver: rpc not supported for learner"), GrpcWire.Status(response));
        }
    }

    [Fact]
    public void Only_three_errors_had_another_code()
    {
        KvError[] changed =
            [.. Enum.GetValues<KvError>().Where(error => KvErrorTable.CodeBefore36(error) != KvErrorTable.Code(error))];

        Assert.Equal([KvError.ClusterVersionUnavailable, KvError.NotCapable, KvError.NotSupportedForLearner], changed);
    }
}
