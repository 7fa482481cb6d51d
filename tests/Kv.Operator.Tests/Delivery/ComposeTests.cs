using Kv.Operator.Tests.Docs;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Follows docs/start/docker.md with a Docker engine, and runs the images that the engine has built.</summary>
[Trait("Needs", "docker")]
[OutsideGate("It compiles the node again. ImageTests builds the same Dockerfiles.")]
public sealed class ComposeTests : IClassFixture<DockerEngine>
{
    private const string StartMember =
        """
        start() { # NAME ARGUMENT...
            docker run --detach --name "$1" --network host --read-only --cap-drop ALL --volume "$FILES:/files:ro" \
                --health-interval 1s --health-start-period 1s "$NODE" "${@:2}" > /dev/null
        }
        """;

    // The member's certificate is not valid for a client, so a health check could not borrow it.
    private const string MakeCertificate =
        """
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=member \
            -addext subjectAltName=IP:127.0.0.1 -addext extendedKeyUsage=serverAuth \
            -keyout "$FILES/tls.key" -out "$FILES/tls.crt"
        chmod -R a+rX "$FILES"
        """;

    [Fact]
    public async Task The_commands_for_Docker_run_three_members_and_then_one()
    {
        string[] commands = DocCommand.On("docs/start/docker.md");
        int down = Array.FindIndex(commands, each => each.StartsWith("docker compose down", StringComparison.Ordinal));

        string output = await DockerEngine.RunAsync(
        [
            "export COMPOSE_FILE=compose.yaml:tests/tools/compose.bases.yaml",
            "docker image rm --force localhost/kv-node &> /dev/null",
            .. commands[..down],
            """for port in 2379 22379 32379; do echo "$port: $(etcdctl --endpoints 127.0.0.1:$port get hello)"; done""",
            commands[down],
            """echo "left: [$(docker ps --all --quiet)$(docker volume ls --quiet)]" """,
            .. commands[(down + 1)..],
            """echo "single: $(etcdctl --endpoints 127.0.0.1:2379 get hello)" """,
        ]);

        Assert.Matches("(?s)\nOK\nhello\nworld\n(.*http://m[123]:2379){3}", output);
        Assert.Contains(
            "\n2379: hello\nworld\n22379: hello\nworld\n32379: hello\nworld\nleft: []\n", output,
            StringComparison.Ordinal);
        Assert.Matches("\nOK\n200 .*\"health\":\"true\".*\nsingle: hello\nworld\n$", output);
    }

    [Theory]
    [InlineData("http://127.0.0.1:2379", "")]
    [InlineData("http://127.0.0.2:12379", "")]
    [InlineData("https://127.0.0.1:2379", "--auto-tls")]
    [InlineData(
        "https://127.0.0.1:2379",
        "--cert-file /files/tls.crt --key-file /files/tls.key --client-cert-auth --trusted-ca-file /files/tls.crt")]
    public async Task A_member_is_healthy_with_any_client_URL(string url, string flags)
    {
        string log = await DockerEngine.RunAsync(
            StartMember,
            MakeCertificate,
            $"start kv --listen-client-urls {url} --advertise-client-urls {url} {flags}",
            "await_health kv healthy",
            "docker logs kv 2>&1");

        Assert.Contains("ready to serve client requests", log, StringComparison.Ordinal);
        Assert.DoesNotContain("rejected connection", log, StringComparison.Ordinal);
    }

    /// <summary>All three containers share a network, and the healthy one has the default client URL.</summary>
    [Fact]
    public async Task Only_the_member_that_has_lost_its_quorum_is_unhealthy()
    {
        string output = await DockerEngine.RunAsync(
            StartMember,
            """
            start alone
            await_health alone healthy
            for n in 1 2; do
                start m$n --name m$n --initial-cluster m1=http://127.0.0.1:12380,m2=http://127.0.0.1:22380 \
                    --listen-peer-urls http://127.0.0.1:${n}2380 \
                    --initial-advertise-peer-urls http://127.0.0.1:${n}2380 --auto-tls \
                    --listen-client-urls https://127.0.0.1:${n}2379 --advertise-client-urls https://127.0.0.1:${n}2379
            done
            await_health m1 healthy
            docker kill m2 > /dev/null
            await_health m1 unhealthy
            docker exec alone /app/kv-node probe
            docker exec m1 /app/kv-node probe || echo "exit code $?"
            docker start m2 > /dev/null
            await_health m1 healthy
            """);

        Assert.Matches("^200 .*\"health\":\"true\".*\n503 .*RAFT NO LEADER.*\nexit code 1\n$", output);
    }

    [Fact]
    public async Task The_gateway_is_healthy_while_its_member_is()
    {
        string output = await DockerEngine.RunAsync(
            StartMember,
            """
            start kv --listen-client-urls http://127.0.0.1:12379 --advertise-client-urls http://127.0.0.1:12379
            await_health kv healthy
            start gateway gateway start --listen-addr 127.0.0.1:2379 --endpoints 127.0.0.1:12379
            await_health gateway healthy
            docker exec gateway etcdctl put hello world
            docker kill kv > /dev/null
            await_health gateway unhealthy
            """);

        Assert.Equal("OK\n", output);
    }

    [Fact]
    public async Task The_etcd_image_serves_a_client_that_was_copied_out_of_it()
    {
        string output = await DockerEngine.RunAsync(
            """
            docker run --detach --name etcd --publish 127.0.0.1:2379:2379 "$NODE-etcd" \
                etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://127.0.0.1:2379 > /dev/null
            docker cp etcd:/usr/local/bin/etcdctl "$FILES"
            "$FILES/etcdctl" --dial-timeout 60s --command-timeout 60s put hello world
            """);

        Assert.Equal("OK\n", output);
    }

    [Fact]
    public async Task The_operator_image_prints_its_CRDs()
    {
        string output = await DockerEngine.RunAsync("""docker run --network none --read-only "$OPERATOR" crds""");

        Assert.Equal(4, YamlReader.Read(output).Count);
    }
}
