using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.RealClients;

/// <summary>Changes the rights of the applications in <c>tests/clients/plain</c>, which do nothing to recover. Each
/// must get every event, or its library must report an error.</summary>
[OutsideGate("WatchRightsTests and LastingRightsTests check the responses that these libraries get.")]
public sealed class PlainClientTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const string EventsError = "error /events/ ";

    private static readonly ByteString Start = ByteString.CopyFromUtf8("/events/");
    private static readonly ByteString End = ByteString.CopyFromUtf8("/events0");

    private readonly TempDirectory _folder = new();
    private readonly List<RunningClient> _clients = [];
    private TestCluster? _cluster;
    private RootSession? _root;

    private RootSession Root => _root!;

    [Theory]
    [InlineData("simple", false)]
    [InlineData("simple", true)]
    [InlineData("jwt", false)]
    [InlineData("jwt", true)]
    public async Task A_watcher_gets_every_event_or_an_error(string tokens, bool killsLeader)
    {
        string leader = await StartAsync(tokens);
        await MustAllGetAsync(await PutAsync("/events/first"));

        foreach (RunningClient client in _clients)
            await RepeatPasswordAsync(client.Name);
        await MustAllGetAsync(await PutAsync("/events/after-password"));

        foreach (RunningClient client in _clients)
        {
            await RevokeAsync(client.Name);
            string withheld = await PutAsync($"/events/withheld-from-{client.Name}");
            await GrantAsync(client.Name);
            await MustAllGetAsync(withheld);
        }

        Assert.All(_clients, client => Assert.DoesNotContain("error ", client.Messages, StringComparison.Ordinal));
        if (killsLeader)
        {
            await _cluster!.KillAsync(leader);
            string key = await PutAsync("/events/after-kill");
            foreach (RunningClient client in _clients)
                await client.MustPrintAsync(line => line == key || IsError(line), "the event or an error");
        }

        foreach (RunningClient client in _clients)
            await RevokeAsync(client.Name);
        string secret = await PutAsync("/events/secret");
        foreach (RunningClient client in _clients)
        {
            await client.MustPrintAsync(IsError, "an error");
            Assert.False(client.HasPrinted(secret), client.Name);
            Assert.DoesNotContain("in silence", client.Messages, StringComparison.Ordinal);
            output.WriteLine($"{client.Name}:\n{client.Messages}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        _root?.Dispose();
        if (_cluster is not null)
            await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    private static bool IsError(string line) => line.StartsWith(EventsError, StringComparison.Ordinal);

    /// <returns>The leader, whose address each client gets first.</returns>
    private async Task<string> StartAsync(string tokens)
    {
        await File.WriteAllTextAsync(_folder["key"], new string('k', 32));
        string options = tokens == "jwt" ? $",priv-key={_folder["key"]},sign-method=HS256,ttl=1h" : "";
        NodeProgram ours = NodeProgram.Ours;
        _cluster = await TestCluster.StartAsync(
            [ours, ours, ours], "--bcrypt-cost=4", $"--auth-token={tokens}{options}");
        await _cluster.LeadAsync("m1");
        _root = new RootSession(_cluster);
        await _root.EnableAuthAsync();

        string[] endpoints = [.. _cluster.Nodes.OrderBy(node => node.Key).Select(node => node.Value.Endpoint)];
        foreach (ClientProgram program in await ClientProgram.FindPlainAsync())
            _clients.Add(new RunningClient(program, endpoints));
        await MustAllGetAsync("set up");
        return "m1";
    }

    private async Task MustAllGetAsync(string expected)
    {
        foreach (RunningClient client in _clients)
            await client.MustPrintAsync(line => line == expected, expected);
    }

    private async Task<string> PutAsync(string key)
    {
        await Root.CallAsync<PutResponse>("KV/Put", new PutRequest { Key = ByteString.CopyFromUtf8(key) });
        return key;
    }

    private async Task RepeatPasswordAsync(string user) => await Root.CallAsync<AuthUserChangePasswordResponse>(
        "Auth/UserChangePassword", new AuthUserChangePasswordRequest { Name = user, Password = "secret" });

    private async Task RevokeAsync(string role) => await Root.CallAsync<AuthRoleRevokePermissionResponse>(
        "Auth/RoleRevokePermission", new AuthRoleRevokePermissionRequest { Role = role, Key = Start, RangeEnd = End });

    private async Task GrantAsync(string role) => await Root.CallAsync<AuthRoleGrantPermissionResponse>(
        "Auth/RoleGrantPermission",
        new AuthRoleGrantPermissionRequest { Name = role, Perm = new Permission { Key = Start, RangeEnd = End } });
}
