using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static Kv.Interop.Tests.Serving.SideBySide;

namespace Kv.Interop.Tests.Serving;

/// <summary>What the operator asks of a member is in force for the very first client. Each first client connects
/// while the member is still starting.</summary>
public sealed class OpeningTests : IDisposable
{
    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData("keeper", "root-secret")]
    [InlineData("root", "own-secret")]
    public async Task A_new_member_admits_no_client_without_a_login(string user, string rootPassword)
    {
        NodeSettings settings = WithAuth(user, "own-secret\n");
        await using (var node = NodeProcess.Launch(NodeProgram.Ours, settings))
        {
            ProgramRun first = await RunAsync(settings, "put", "k", "v");
            Assert.Contains("user name is empty", first.Errors, StringComparison.Ordinal);

            await EtcdctlAsync(settings.ClientAddress, $"--user={user}:own-secret", "put", "k", "v");
            await EtcdctlAsync(settings.ClientAddress, $"--user=root:{rootPassword}", "auth", "disable");
            await node.KillAsync();
        }

        await using NodeProcess restarted = await NodeProcess.StartAsync(NodeProgram.Ours, settings);
        Assert.Equal("k\nv", await EtcdctlAsync(settings.ClientAddress, "get", "k"));
    }

    [Theory]
    [InlineData(0, "KV_INITIAL_PASSWORD is empty")]
    [InlineData(100, "KV_INITIAL_PASSWORD cannot be used")]
    public async Task A_member_without_a_usable_password_does_not_serve(int length, string cause)
    {
        await using (NodeProcess failed =
            await NodeProcess.StartToFailAsync(NodeProgram.Ours, WithAuth("keeper", new string('p', length))))
        {
            Assert.Contains(cause, failed.Output, StringComparison.Ordinal);
        }

        NodeSettings mended = WithAuth("keeper", "mended");
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, mended);
        Assert.NotEqual(0, (await RunAsync(mended, "get", "k")).ExitCode);
    }

    [Fact]
    public async Task A_member_of_a_replaced_cluster_takes_no_write()
    {
        NodeSettings settings = Member(_folder, "a");
        await using (NodeProcess before = await NodeProcess.StartAsync(NodeProgram.Ours, settings))
            await EtcdctlAsync(settings.ClientAddress, "put", "k", "v");

        settings = settings with { Environment = new Dictionary<string, string> { ["KV_START_SEALED"] = "0123abcd" } };
        await using var node = NodeProcess.Launch(NodeProgram.Ours, settings);

        Assert.Contains("seal", (await RunAsync(settings, "put", "k", "w")).Errors, StringComparison.Ordinal);
        Assert.Equal("k\nv", await EtcdctlAsync(settings.ClientAddress, "get", "k"));
    }

    public void Dispose() => _folder.Dispose();

    private static Task<ProgramRun> RunAsync(NodeSettings settings, params string[] words) => ProgramRun.StartAsync(
        EtcdRelease.V35.Etcdctl,
        [$"--endpoints={settings.ClientAddress}", "--dial-timeout=20s", "--command-timeout=20s", .. words]);

    private NodeSettings WithAuth(string user, string password) => Member(_folder, "a") with
    {
        Environment = new Dictionary<string, string>
        {
            ["KV_INITIAL_AUTH"] = "true",
            ["KV_INITIAL_USER"] = user,
            ["KV_INITIAL_PASSWORD"] = password,
            ["KV_INITIAL_ROOT_PASSWORD"] = "root-secret",
        },
    };
}
