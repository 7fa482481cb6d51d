using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.RealClients;

/// <summary>The test's own calls. After an error, it logs in at the next member and retries.</summary>
internal sealed class RootSession(TestCluster cluster) : IDisposable
{
    private const string Password = "secret";

    private static readonly TimeSpan CallMax = TimeSpan.FromSeconds(3);

    private ApiClient? _client;
    private int _turn;

    /// <summary>A frozen member, which is not called.</summary>
    public NodeProcess? Avoided { get; set; }

    public async Task EnableAuthAsync()
    {
        foreach (string name in new[] { "root", "app" })
        {
            await cluster.AskAsync<AuthUserAddResponse>(
                "m1", "Auth/UserAdd", new AuthUserAddRequest { Name = name, Password = Password });
            await cluster.AskAsync<AuthRoleAddResponse>("m1", "Auth/RoleAdd", new AuthRoleAddRequest { Name = name });
            await cluster.AskAsync<AuthUserGrantRoleResponse>(
                "m1", "Auth/UserGrantRole", new AuthUserGrantRoleRequest { User = name, Role = name });
        }

        var keys = new Permission
        {
            PermType = Permission.Types.Type.Readwrite,
            Key = ByteString.CopyFromUtf8("/"),
            RangeEnd = ByteString.CopyFromUtf8("0"),
        };
        await cluster.AskAsync<AuthRoleGrantPermissionResponse>(
            "m1", "Auth/RoleGrantPermission", new AuthRoleGrantPermissionRequest { Name = "app", Perm = keys });
        await cluster.AskAsync<AuthEnableResponse>("m1", "Auth/AuthEnable", new AuthEnableRequest());
    }

    public async Task<T> CallAsync<T>(string method, IMessage request)
        where T : IMessage<T>, new()
    {
        T? answer = default;
        string last = "";
        await cluster.UntilAsync($"a member answers {method}", TryAsync, () => last);
        return answer!;

        async Task<bool> TryAsync()
        {
            try
            {
                ApiClient client = _client is null || _client.Node == Avoided?.Url ? await LogInAsync() : _client;
                answer = await client.CallAsync<T>(method, request).WaitAsync(CallMax);
                return true;
            }
            catch (Exception error) when (error is ApiException or HttpRequestException or IOException
                or OperationCanceledException or TimeoutException)
            {
                last = error.Message;
                Dispose();

                // An earlier attempt was applied after its timeout.
                return request is CompactionRequest && last.Contains("has been compacted", StringComparison.Ordinal);
            }
        }
    }

    public async Task<string> LeaderAsync()
    {
        MemberListResponse list = await CallAsync<MemberListResponse>("Cluster/MemberList", new MemberListRequest());
        ulong id = 0;
        await cluster.UntilAsync("a member leads", async () =>
            (id = (await CallAsync<StatusResponse>("Maintenance/Status", new StatusRequest())).Leader) != 0);
        return list.Members.Single(member => member.ID == id).Name;
    }

    public void Dispose()
    {
        _client?.Dispose();
        _client = null;
    }

    private async Task<ApiClient> LogInAsync()
    {
        NodeProcess[] members = [.. cluster.Nodes.Values.Where(node => node != Avoided)];
        _client?.Dispose();
        _client = new ApiClient(members[_turn++ % members.Length].Url);
        var login = new AuthenticateRequest { Name = "root", Password = Password };
        _client.Token =
            (await _client.CallAsync<AuthenticateResponse>("Auth/Authenticate", login).WaitAsync(CallMax)).Token;
        return _client;
    }
}
