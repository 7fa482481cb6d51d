using Kv.Operator.Resources.Pods;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class ContainerErrorTests
{
    private const string Fatal =
        """{"level":"fatal","msg":"failed to start etcd","error":"\"/data\" is read-only.","stacktrace":"a\n at b"}""";

    [Theory]
    [InlineData(Fatal, "failed to start etcd: \"/data\" is read-only")]
    [InlineData(Fatal + "\n{\"level\":\"info\",\"msg\":\"closed\"}\n", "failed to start etcd: \"/data\" is read-only")]
    [InlineData("""{"level":"warn","msg":"stopping","count":1}""", "stopping")]
    [InlineData("""start etcd","error":"disk full","stacktrace":"a"}""", "disk full")]
    [InlineData("starting\nError: no such file.\n", "Error: no such file")]
    [InlineData("System.IO.IOException: disk full\n   at A.B()\n   at C.D()", "System.IO.IOException: disk full")]
    [InlineData("kv-node: invalid configuration:\n  --name is empty\nSee 'kv-node --help'.\n", "--name is empty")]
    public void The_last_error_is_quoted_as_plain_text(string message, string expected) =>
        Assert.Equal(expected, ContainerError.Of(message));

    [Theory]
    [InlineData(null)]
    [InlineData("\n")]
    [InlineData("""B()\n   at C.D()"}""")]
    [InlineData("""{"msg":"\q"}""")]
    [InlineData("""{"msg":"\ud800"}""")]
    public void A_message_without_a_readable_error_is_not_quoted(string? message) =>
        Assert.Empty(ContainerError.Of(message));

    [Fact]
    public void A_long_error_is_truncated() =>
        Assert.Equal(new string('x', 1500) + "…", ContainerError.Of(new string('x', 2000)));
}
