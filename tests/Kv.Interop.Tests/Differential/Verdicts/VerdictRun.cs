using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using static Kv.Interop.Tests.Differential.AuthRequests;

namespace Kv.Interop.Tests.Differential;

/// <summary>Sends random requests to a cluster of one kv-node and one etcd, so that both apply the same log. A request
/// that has changed nothing is repeated at the other member, which must give the same answer. After any write, both
/// members must have the same state.</summary>
internal sealed class VerdictRun : IAsyncDisposable
{
    private const string KvNode = "m1";
    private const string Etcd = "m2";
    private const string LastUser = "zzz";
    private const int ShownStepsMax = 15;

    private static readonly RangeRequest AllKeys = new() { Key = KeySpace.Unbounded, RangeEnd = KeySpace.Unbounded };

    private readonly TestCluster _cluster;
    private readonly Random _random;
    private readonly GuardedKeys _keys;
    private readonly AuthRequests _auth;
    private readonly Dictionary<string, RawGrpc> _clients;
    private readonly Dictionary<string, string> _tokens = [];
    private readonly Queue<VerdictStep> _planned = [];
    private readonly Queue<string> _shown = [];
    private readonly SortedDictionary<string, int> _counts = [];

    // For each role in which etcd has kept two types for one range, one of those permissions. kv-node refuses the
    // older right to its own clients.
    private readonly Dictionary<string, Permission> _doubled = [];

    private VerdictRun(TestCluster cluster, Random random)
    {
        _cluster = cluster;
        _random = random;
        _keys = new GuardedKeys(random);
        _auth = new AuthRequests(random, _keys);
        _clients = cluster.Nodes.ToDictionary(node => node.Key, node => new RawGrpc(node.Value.Url));
    }

    public static async Task<VerdictRun> StartAsync(Random random)
    {
        NodeProgram[] programs = [NodeProgram.Ours, ReferenceEtcd.Program];
        return new VerdictRun(await TestCluster.StartAsync(programs, "--bcrypt-cost=4", "--unsafe-no-fsync"), random);
    }

    public async Task PlayAsync(int stepCount)
    {
        await _cluster.LeadAsync(_random.Pick(KvNode, Etcd));
        await EnableAuthAsync();
        for (int count = 0; count < stepCount; count++)
            await PlayAsync(NextStep());
        await MustAgreeAsync(new HashKVRequest());
        TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', _counts));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RawGrpc client in _clients.Values)
            client.Dispose();
        await _cluster.DisposeAsync();
    }

    private static bool IsRead(IMessage request) => request
        is RangeRequest or AuthUserGetRequest or AuthRoleGetRequest or AuthUserListRequest or AuthRoleListRequest;

    private static bool WritesUsers(IMessage request) => request is AuthUserAddRequest or AuthRoleDeleteRequest
        or AuthUserChangePasswordRequest or AuthUserGrantRoleRequest or AuthUserRevokeRoleRequest;

    private async Task EnableAuthAsync()
    {
        await MustAsync(new AuthUserAddRequest { Name = LastUser, Password = Password });
        foreach (string role in RoleNames)
            await MustAsync(new AuthRoleAddRequest { Name = role });
        foreach ((string user, string role) in UserNames.Zip(RoleNames).Append((Root, Root)))
        {
            await MustAsync(new AuthUserAddRequest { Name = user, Password = Password });
            await MustAsync(new AuthUserGrantRoleRequest { User = user, Role = role });
        }

        await MustAsync(new AuthEnableRequest());
        foreach (string user in UserNames.Append(Root))
            await MustAsync(new AuthenticateRequest { Name = user, Password = Password });
    }

    private VerdictStep NextStep()
    {
        if (_planned.TryDequeue(out VerdictStep? planned))
            return planned;
        if (_doubled.Count > 0 && _random.OneIn(10))
        {
            (string role, Permission permission) = _doubled.First();
            var repair = new AuthRoleGrantPermissionRequest { Name = role, Perm = permission };
            return new VerdictStep(Root, repair) { IsForKvNodeOnly = true };
        }

        return _random.Next(100) switch
        {
            < 35 => _auth.Next(),
            < 42 => _auth.NextLogin(),
            < 52 => _keys.Next(Root),
            _ => _keys.Next(_random.OneIn(30) ? "" : _random.Pick(UserNames)),
        };
    }

    private async Task PlayAsync(VerdictStep step)
    {
        string member = step.IsForKvNodeOnly || _random.OneIn(2) ? KvNode : Etcd;
        Answer answer = await SendAsync(member, step);
        Note(member, step, answer);
        if (answer.Succeeded && WritesUsers(step.Request))
            await WriteLastUserAsync();
        if (answer.Code == StatusCode.Unauthenticated && _random.OneIn(4))
            Array.ForEach(_auth.Renew(step.User), _planned.Enqueue);
        if (!step.IsForKvNodeOnly && (!answer.Succeeded || IsRead(step.Request)))
            await RepeatAtOtherMemberAsync(member, step, answer);
        if (!IsRead(step.Request))
            await CompareStatesAsync(step);
    }

    private async Task CompareStatesAsync(VerdictStep step)
    {
        await MustAgreeAsync(AllKeys);
        await MustAgreeAsync(new AuthStatusRequest());
        string? role = step.Request switch
        {
            AuthRoleGrantPermissionRequest grant => grant.Name,
            AuthRoleRevokePermissionRequest revocation => revocation.Role,
            AuthRoleDeleteRequest deletion => deletion.Role,
            _ => null,
        };
        if (role is not null)
            await CompareRoleAsync(role);
        if (step.Request is AuthUserGrantRoleRequest granted)
            await MustAgreeAsync(new AuthUserGetRequest { Name = granted.User });
    }

    // If a user's name sorts after all that etcd 3.5 has written since its last commit, it can read an old version of
    // that user from beyond the end of its buffer. A write of the last name leaves no such user.
    private Task WriteLastUserAsync() =>
        MustAsync(new AuthUserChangePasswordRequest { Name = LastUser, HashedPassword = "aGFzaA==" }, Root);

    private async Task RepeatAtOtherMemberAsync(string first, VerdictStep step, Answer answer)
    {
        if (first == KvNode && MayBeStricter(answer))
            return;
        string other = first == KvNode ? Etcd : KvNode;
        Answer repeated = await SendAsync(other, step);
        if (other == Etcd || !MayBeStricter(repeated))
            MustEqual(step, answer, repeated);
    }

    private bool MayBeStricter(Answer ofKvNode) => _doubled.Count > 0 && ofKvNode.Code == StatusCode.PermissionDenied;

    private async Task CompareRoleAsync(string role)
    {
        var held = (AuthRoleGetResponse?)await MustAgreeAsync(new AuthRoleGetRequest { Role = role });
        IEnumerable<Permission>? doubled = held?.Perm.Distinct().GroupBy(each => (each.Key, each.RangeEnd))
            .FirstOrDefault(range => range.Count() > 1);
        if (doubled is null)
            _doubled.Remove(role);
        else
            _doubled[role] = doubled.Last();
    }

    private async Task<IMessage?> MustAgreeAsync(IMessage read)
    {
        var step = new VerdictStep(Root, read);
        Answer[] answers = await Task.WhenAll(SendAsync(KvNode, step), SendAsync(Etcd, step));
        MustEqual(step, answers[0], answers[1]);
        Assert.True(answers[0].Code is StatusCode.OK or StatusCode.FailedPrecondition, $"{step}: {answers[0]}");
        return answers[0].Response;
    }

    private void MustEqual(VerdictStep step, Answer first, Answer second)
    {
        if (first != second)
            Assert.Fail($"The members differ on {step}\n{first}\n{second}\nafter\n{string.Join('\n', _shown)}");
    }

    private async Task MustAsync(IMessage request, string user = "")
    {
        Answer answer = await SendAsync(Etcd, new VerdictStep(user, request));
        Assert.True(answer.Succeeded, $"{request}: {answer}");
    }

    private async Task<Answer> SendAsync(string member, VerdictStep step)
    {
        (string method, MessageParser parser) = ApiMethod.Of(step.Request);
        Dictionary<string, string> metadata = [];
        if (_tokens.TryGetValue(step.User, out string? token))
            metadata["token"] = token;
        byte[] request = [.. step.Request.ToByteArray(), .. step.Suffix];
        RawAnswer answer = await _clients[member].CallAsync(method, [request], metadata);
        if (!answer.Succeeded)
            return new Answer((StatusCode)answer.Code, answer.Detail);

        IMessage response = parser.ParseFrom(Assert.Single(answer.Messages));
        ResponseNormalizer.Normalize(step.Request, response);
        if (response is AuthenticateResponse login)
            _tokens[((AuthenticateRequest)step.Request).Name] = await AwaitTokenAsync(login.Token);
        return new Answer(StatusCode.OK, "", response);
    }

    // etcd can refuse a token before it has applied the login. A read makes it catch up, even if the read is refused.
    private async Task<string> AwaitTokenAsync(string token)
    {
        await SendAsync(Etcd, new VerdictStep("", AllKeys));
        return token;
    }

    private void Note(string member, VerdictStep step, Answer answer)
    {
        string outcome = answer.Succeeded ? "OK" : answer.Detail;
        string kind = $"{step.Request.Descriptor.Name}: {outcome}";
        _counts[kind] = _counts.GetValueOrDefault(kind) + 1;
        _shown.Enqueue($"{_cluster.Nodes[member].Program} <- {step} -> {outcome}");
        if (_shown.Count > ShownStepsMax)
            _shown.Dequeue();
    }
}
