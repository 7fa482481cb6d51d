using System.Text.RegularExpressions;
using Etcdserverpb;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Health.V1;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Monitoring;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;
using V3electionpb;

namespace Kv.Interop.Tests.Methods;

/// <summary>Calls every method of the API over the network: successfully, with a malformed message, and with an
/// invalid token.</summary>
public sealed class EveryMethodTests
{
    private static readonly MethodDescriptor[] Methods =
    [
        .. KV.Descriptor.File.Services
            .Concat([V3lockpb.Lock.Descriptor, Election.Descriptor, Health.Descriptor])
            .Concat([Kvoperator.LogFeed.Descriptor, Kvoperator.StoreUsage.Descriptor])
            .Append(Kvoperator.MemberState.Descriptor)
            .SelectMany(service => service.Methods),
    ];

    // Valid requests in a valid order. "YQ==" is "a". The first write is the campaign, which gets revision 2.
    private static readonly string[] Requests =
    [
        "Lease/LeaseGrant 'ID': 7, 'TTL': 600",
        "Election/Campaign 'name': 'YQ==', 'lease': 7",
        "Election/Proclaim 'leader': { 'name': 'YQ==', 'key': 'YS83', 'rev': 2, 'lease': 7 }",
        "Election/Leader 'name': 'YQ=='",
        "Election/Observe 'name': 'YQ=='",
        "Election/Resign 'leader': { 'name': 'YQ==', 'key': 'YS83', 'rev': 2, 'lease': 7 }",
        "Lock/Lock 'name': 'YQ==', 'lease': 7",
        "Lock/Unlock 'key': 'YS83'",
        "Lease/LeaseKeepAlive 'ID': 7", "Lease/LeaseTimeToLive 'ID': 7", "Lease/LeaseLeases",
        "Lease/LeaseRevoke 'ID': 7",
        "KV/Put 'key': 'YQ=='", "KV/Range 'key': 'YQ=='", "KV/RangeStream 'key': 'YQ=='", "KV/Txn",
        "KV/DeleteRange 'key': 'YQ=='", "KV/Compact 'revision': 2",
        "Watch/Watch 'create_request': { 'key': 'YQ==' }",
        "Maintenance/Alarm", "Maintenance/Status", "Maintenance/Defragment", "Maintenance/Hash", "Maintenance/HashKV",
        "Maintenance/Snapshot", "Maintenance/Downgrade 'action': 'VALIDATE', 'version': '3.4'",
        "Cluster/MemberList", "Health/Check", "Health/List", "Health/Watch",
        "StoreUsage/Prefixes", "StoreUsage/SetQuotas", "MemberState/Describe", "MemberState/SetPreferred",
        "MemberState/DrainClients",
        "Auth/RoleAdd 'name': 'r'", "Auth/RoleGet 'role': 'r'", "Auth/RoleList",
        "Auth/RoleGrantPermission 'name': 'r', 'perm': { 'key': 'YQ==' }",
        "Auth/RoleRevokePermission 'role': 'r', 'key': 'YQ=='",
        "Auth/UserAdd 'name': 'u', 'password': 'p'", "Auth/UserGet 'name': 'u'", "Auth/UserList",
        "Auth/UserChangePassword 'name': 'u', 'password': 'q'",
        "Auth/UserGrantRole 'user': 'u', 'role': 'r'", "Auth/UserRevokeRole 'name': 'u', 'role': 'r'",
        "Auth/UserDelete 'name': 'u'", "Auth/RoleDelete 'role': 'r'", "Auth/AuthStatus", "Auth/AuthDisable",
        "Auth/UserAdd 'name': 'root', 'password': 'p'", "Auth/UserGrantRole 'user': 'root', 'role': 'root'",
        "Auth/AuthEnable", "Auth/Authenticate 'name': 'root', 'password': 'p'",
    ];

    [Fact]
    public async Task Every_method_returns_a_response_and_an_error()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            [NodeProgram.Ours], "--bcrypt-cost", "4", "--strict-reconfig-check=false");
        using var client = new RawGrpc(cluster.Nodes["m1"].Url);
        await ClusterVersion.WaitForAsync(cluster.Nodes["m1"].Url);
        await cluster.JoinAsync("m2", NodeProgram.Ours);
        await cluster.LeadAsync("m1");
        (ulong first, ulong second) = (await cluster.IdOfAsync("m1"), await cluster.IdOfAsync("m2"));
        string[] requests =
        [
            $"Maintenance/MoveLeader 'targetID': '{first}'",
            $"Cluster/MemberUpdate 'ID': '{second}', 'peerURLs': ['{cluster.Nodes["m2"].Settings.PeerUrl}']",
            $"Cluster/MemberRemove 'ID': '{second}'",
            "LogFeed/Hold 'bytes_max': 1",
            $"LogFeed/Follow 'index': 1, 'cluster_id': '{(await cluster.StatusAsync("m1")).Header.ClusterId}'",
            .. Requests,
        ];

        Dictionary<MethodDescriptor, byte[]> sent = [];
        foreach (string[] words in requests.Select(line => (line + " ").Replace('\'', '"').Split(' ', 2)))
        {
            MethodDescriptor method = Methods.Single(each => $"{each.Service.Name}/{each.Name}" == words[0]);
            sent[method] = method.InputType.Parser.ParseJson($"{{{words[1]}}}").ToByteArray();
            RawAnswer answer = await CallAsync(client, method, sent[method], []);
            Assert.True(answer is { Succeeded: true, Messages.Count: 1 }, $"{words[0]}: {answer}");
            method.OutputType.Parser.ParseFrom(answer.Messages[0]);
        }

        MetricsPage page = await MetricsPage.ReadAsync(cluster.Nodes["m1"].Url);
        var responses = page.Series.Where(each => MetricsPage.FamilyOf(each.Key) == "grpc_server_msg_sent_total")
            .ToDictionary();
        Assert.Equal(Methods.Length, responses.Count);
        Assert.DoesNotContain(responses, each => each.Value == 0);

        List<string> errors = [];
        foreach (MethodDescriptor method in Methods)
        {
            RawAnswer malformed = await CallAsync(client, method, [0x0a, 0x7f], []);
            RawAnswer denied = await CallAsync(
                client, method, sent.GetValueOrDefault(method, []), new() { ["token"] = "wrong" });
            Assert.False(malformed.Succeeded, method.FullName);
            errors.Add($"{method.FullName}\n  malformed: {Describe(malformed)}\n  invalid token: {Describe(denied)}");
        }

        Transcript.Check("every-method.txt", command => string.Join(
            '\n', command.Verb == "errors" ? errors : [.. responses.Keys.Order(StringComparer.Ordinal)]));
    }

    [Fact]
    public async Task Settings_meant_for_other_ASP_NET_applications_have_no_effect()
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["m1"])
        {
            Environment = new Dictionary<string, string>
            {
                ["ASPNETCORE_URLS"] = "invalid",
                ["ASPNETCORE_PREFERHOSTINGURLS"] = "true",
                ["ASPNETCORE_WEBROOT"] = folder["web"],
                ["ASPNETCORE_STARTUPTIMEOUTSECONDS"] = "0",
                ["DOTNET_STARTUPTIMEOUTSECONDS"] = "0",
                ["Kestrel__Endpoints__Http__Url"] = "invalid",
            },
        });
        using var client = new RawGrpc(node.Url);

        Assert.True((await client.CallAsync("/etcdserverpb.Maintenance/Status", [[]])).Succeeded);
        Assert.False(Directory.Exists(folder["web"]));
    }

    // Omits the explanation that Google.Protobuf adds to a parse error.
    private static string Describe(RawAnswer answer) =>
        $"{(StatusCode)answer.Code} {Regex.Replace(answer.Detail, ": While parsing.*", "")}".TrimEnd();

    private static Task<RawAnswer> CallAsync(
        RawGrpc client, MethodDescriptor method, byte[] request, Dictionary<string, string> headers) =>
        client.CallAsync(
            $"/{method.Service.FullName}/{method.Name}", [request], headers, method.IsServerStreaming ? 1 : 2);
}
