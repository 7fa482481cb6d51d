using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Clusters;

/// <summary>A cluster of kv-node processes, etcd processes, or both. Members are changed one at a time, as an operator
/// would do it.</summary>
public sealed class TestCluster : IAsyncDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly Regex CompactIndex = new("\"compacted Raft logs\",\"compact-index\":([0-9]+)");

    private readonly TempDirectory _folder = new();
    private readonly Func<NodeSettings, NodeSettings> _complete;

    // Immutable, because clients enumerate it while members are added and removed.
    private volatile ImmutableSortedDictionary<string, NodeProcess> _nodes =
        ImmutableSortedDictionary.Create<string, NodeProcess>(StringComparer.Ordinal);

    private TestCluster(Func<NodeSettings, NodeSettings> complete) => _complete = complete;

    /// <summary>The running members, by name.</summary>
    public IReadOnlyDictionary<string, NodeProcess> Nodes => _nodes;

    /// <summary>Starts m1, m2, ... together as a new cluster.</summary>
    public static Task<TestCluster> StartAsync(NodeProgram[] programs, params string[] flags) =>
        StartAsync(programs, settings => settings with { Extra = flags });

    /// <param name="complete">Adjusts the settings of each member, including those that join later.</param>
    public static Task<TestCluster> StartAsync(
        NodeProgram[] programs, Func<NodeSettings, NodeSettings> complete) =>
        StartAsync(programs, complete, static _ => Task.CompletedTask);

    /// <summary>Prepares the data directories, then starts the cluster.</summary>
    public static Task<TestCluster> StartAsync(
        NodeProgram[] programs, Func<NodeSettings, Task> prepare, params string[] flags) =>
        StartAsync(programs, settings => settings with { Extra = flags }, prepare);

    /// <summary>Starts an existing cluster from its data directories.</summary>
    /// <param name="settings">Each member's previous settings and addresses.</param>
    public static async Task<TestCluster> ResumeAsync(NodeProgram program, IEnumerable<NodeSettings> settings)
    {
        var cluster = new TestCluster(static settings => settings);
        NodeProcess[] nodes = await Task.WhenAll(settings.Select(each => NodeProcess.StartAsync(program, each)));
        cluster._nodes = cluster._nodes.AddRange(nodes.Select(node => KeyValuePair.Create(node.Settings.Name, node)));
        return cluster;
    }

    private static async Task<TestCluster> StartAsync(
        NodeProgram[] programs, Func<NodeSettings, NodeSettings> complete, Func<NodeSettings, Task> prepare)
    {
        var cluster = new TestCluster(complete);
        NodeSettings[] settings = [.. programs.Select((_, index) => cluster.SettingsOf($"m{index + 1}"))];
        string members = string.Join(',', settings.Select(each => $"{each.Name}={each.PeerUrl}"));
        settings = [.. settings.Select(each => each with { InitialCluster = members })];
        foreach (NodeSettings each in settings)
            await prepare(each);
        NodeProcess[] nodes =
            await Task.WhenAll(settings.Zip(programs, (each, program) => NodeProcess.StartAsync(program, each)));
        cluster._nodes = cluster._nodes.AddRange(nodes.Select(node => KeyValuePair.Create(node.Settings.Name, node)));
        return cluster;
    }

    /// <summary>Adds a member as a learner, starts it and makes it a voter.</summary>
    public async Task JoinAsync(string name, NodeProgram program)
    {
        ulong id = await AddLearnerAsync(name, program);
        if (program.IsOurs)
            await MustAnswerAsLearnerAsync(_nodes[name]);
        await AskAsync<MemberPromoteResponse>("Cluster/MemberPromote", new MemberPromoteRequest { ID = id });

        // The member applies its promotion later than the others, and rejects requests as a learner until then.
        await UntilAsync($"{name} knows that it votes", async () => !(await StatusAsync(name)).IsLearner);
    }

    /// <summary>Adds a member as a learner, starts it and returns its ID.</summary>
    public async Task<ulong> AddLearnerAsync(string name, NodeProgram program)
    {
        NodeSettings settings = SettingsOf(name) with { IsJoining = true };
        var request = new MemberAddRequest { IsLearner = true, PeerURLs = { settings.PeerUrl } };
        MemberAddResponse added = await AskAsync<MemberAddResponse>("Cluster/MemberAdd", request);
        string members = string.Join(',', added.Members.Select(member =>
            $"{(member.ID == added.Member.ID ? name : member.Name)}={member.PeerURLs[0]}"));
        if (!program.IsOurs)
            await AllMustListAsync(added.Member.ID);
        _nodes = _nodes.Add(
            name, await NodeProcess.StartAsync(program, settings with { InitialCluster = members }));
        return added.Member.ID;
    }

    // A joining etcd exits if the first member that it asks has not applied the addition. A kv-node asks again.
    private Task AllMustListAsync(ulong id) => UntilAsync("all members list the new one", async () =>
    {
        MemberListResponse[] lists = await Task.WhenAll(_nodes.Keys.Select(name =>
            AskAsync<MemberListResponse>(name, "Cluster/MemberList", new MemberListRequest())));
        return lists.All(list => list.Members.Any(member => member.ID == id));
    });

    private static async Task MustAnswerAsLearnerAsync(NodeProcess learner)
    {
        var request = new RangeRequest { Key = ByteString.CopyFromUtf8("a"), Serializable = true };
        await CallAsync<RangeResponse>(learner, "KV/Range", request);
        Assert.True((await CallAsync<StatusResponse>(learner, "Maintenance/Status", new StatusRequest())).IsLearner);
        request.Serializable = false;
        ApiException read = await Assert.ThrowsAsync<ApiException>(
            () => CallAsync<RangeResponse>(learner, "KV/Range", request));
        ApiException list = await Assert.ThrowsAsync<ApiException>(
            () => CallAsync<MemberListResponse>(learner, "Cluster/MemberList", new MemberListRequest()));
        Assert.Equal("etcdserver: rpc not supported for learner", read.Detail);
        Assert.Equal("etcdserver: rpc not supported for learner", list.Detail);
    }

    /// <summary>Removes a member. Its process, if running, must exit on its own.</summary>
    public async Task RemoveAsync(string name)
    {
        ulong id = await IdOfAsync(name);
        bool isRunning = _nodes.TryGetValue(name, out NodeProcess? node);
        _nodes = _nodes.Remove(name);
        await AskAsync<MemberRemoveResponse>("Cluster/MemberRemove", new MemberRemoveRequest { ID = id });
        if (!isRunning)
            return;
        await node!.WaitForExitAsync();
        await node.DisposeAsync();
    }

    public async Task KillAsync(string name)
    {
        NodeProcess node = _nodes[name];
        await node.KillAsync();
        await node.DisposeAsync();
        _nodes = _nodes.Remove(name);
        _stopped[name] = node;
    }

    /// <summary>Stops a member gracefully, which flushes its applied entries to the database file.</summary>
    public async Task StopAsync(string name)
    {
        NodeProcess node = _nodes[name];
        await node.StopAsync();
        await node.DisposeAsync();
        _nodes = _nodes.Remove(name);
        _stopped[name] = node;
    }

    /// <summary>Simulates silent disk corruption: replaces bytes in a member's database file with others of the same
    /// length. The member may be running.</summary>
    public void ChangeOnDisk(string name, string before, string after) =>
        DiskDamage.Replace(new RealDisk(), DatabaseOf(name), before, after);

    public string DatabaseOf(string name) => Path.Combine(DirectoryOf(name), "member", "snap", "db");

    /// <summary>Starts a stopped member's process without waiting for it. The caller owns the process.</summary>
    public NodeProcess Launch(string name) => NodeProcess.Launch(_stopped[name].Program, _stopped[name].Settings);

    /// <summary>Restarts a member that is expected to fail, and returns its exited process.</summary>
    public Task<NodeProcess> RestartToFailAsync(string name) =>
        NodeProcess.StartToFailAsync(_stopped[name].Program, _stopped[name].Settings);

    /// <summary>Restarts a member with additional flags.</summary>
    public Task RestartAsync(string name, params string[] once) =>
        RestartAsync(name, _stopped[name].Program, once);

    /// <summary>Starts a different program on a stopped member's data.</summary>
    public async Task RestartAsync(string name, NodeProgram program, params string[] once)
    {
        _stopped.Remove(name, out NodeProcess? before);
        NodeSettings settings = _complete(before!.Settings);
        settings = settings with { Extra = [.. settings.Extra, .. once] };
        _nodes = _nodes.Add(name, await NodeProcess.StartAsync(program, settings));
    }

    /// <summary>Ends all members at once, and starts them again.</summary>
    public async Task RestartAllAsync(Func<NodeProcess, Task> end)
    {
        NodeProcess[] before = [.. _nodes.Values];
        await Task.WhenAll(before.Select(end));
        NodeProcess[] after =
            await Task.WhenAll(before.Select(node => NodeProcess.StartAsync(node.Program, node.Settings)));
        _nodes = _nodes.SetItems(after.Select(node => KeyValuePair.Create(node.Settings.Name, node)));
        foreach (NodeProcess node in before)
            await node.DisposeAsync();
    }

    /// <summary>Gives a member a new peer URL and restarts it there.</summary>
    public async Task MoveAsync(string name)
    {
        string address = Loopback.NextAddress();
        NodeProcess before = _nodes[name];
        NodeSettings moved = before.Settings with { PeerAddress = address };
        var request = new MemberUpdateRequest { ID = await IdOfAsync(name), PeerURLs = { moved.PeerUrl } };
        await AskAsync<MemberUpdateResponse>("Cluster/MemberUpdate", request);
        await StopAsync(name);
        _stopped.Remove(name);
        _nodes = _nodes.Add(name, await NodeProcess.StartAsync(before.Program, moved));
    }

    /// <summary>Deletes a stopped member's data directory.</summary>
    public void Wipe(string name)
    {
        Directory.Delete(DirectoryOf(name), recursive: true);
        _stopped.Remove(name);
    }

    /// <summary>Makes this member the leader.</summary>
    public async Task LeadAsync(string name)
    {
        ulong id = await IdOfAsync(name);
        await UntilAsync($"{name} leads", async () =>
        {
            ulong leader = (await StatusAsync(name)).Leader;
            if (leader == id)
                return true;
            foreach (NodeProcess node in _nodes.Values)
            {
                StatusResponse status = await StatusAsync(node.Settings.Name);
                if (status.Header.MemberId == status.Leader)
                {
                    await CallAsync<MoveLeaderResponse>(
                        node, "Maintenance/MoveLeader", new MoveLeaderRequest { TargetID = id });
                }
            }

            return false;
        });
    }

    public async Task<string> LeaderAsync()
    {
        string leader = "";
        await UntilAsync("somebody leads", async () =>
        {
            foreach (string name in _nodes.Keys)
            {
                StatusResponse status = await StatusAsync(name);
                if (status.Leader == status.Header.MemberId)
                    leader = name;
            }

            return leader.Length > 0;
        });
        return leader;
    }

    /// <summary>Waits until the leader has compacted its current Raft log, so that an absent member will need a
    /// snapshot. Requires ongoing writes. A kv-node leader keeps the log a while longer for recently active members.
    /// </summary>
    public async Task MustCompactLogAsync()
    {
        string leader = await LeaderAsync();
        ulong last = (await StatusAsync(leader)).RaftIndex;
        Assert.True(
            await _nodes[leader].WaitForOutputAsync(
                line => CompactIndex.Match(line) is { Success: true } found
                    && ulong.Parse(found.Groups[1].ValueSpan, CultureInfo.InvariantCulture) > last,
                WaitTimeout),
            _nodes[leader].Output);
    }

    /// <summary>The names in the member list, sorted.</summary>
    public async Task<IReadOnlyList<string>> MemberNamesAsync()
    {
        MemberListResponse list = await AskAsync<MemberListResponse>("Cluster/MemberList", new MemberListRequest());
        return [.. list.Members.Select(member => member.Name).Order(StringComparer.Ordinal)];
    }

    public Task<StatusResponse> StatusAsync(string name) =>
        CallAsync<StatusResponse>(_nodes[name], "Maintenance/Status", new StatusRequest());

    /// <summary>Waits until all members reach the same revision, then compares their key hashes.</summary>
    public async Task MustAgreeAsync()
    {
        string seen = "";
        await UntilAsync("all members have the same revision", async () =>
        {
            StatusResponse[] all = await Task.WhenAll(_nodes.Keys.Select(StatusAsync));
            seen = string.Join(' ', all.Select(each => each.Header.Revision));
            return all.Select(each => each.Header.Revision).Distinct().Count() == 1;
        });
        HashKVResponse[] hashes = await Task.WhenAll(_nodes.Values.Select(node =>
            CallAsync<HashKVResponse>(node, "Maintenance/HashKV", new HashKVRequest())));
        Assert.True(hashes.Select(each => (each.Hash, each.CompactRevision)).Distinct().Count() == 1, $"{seen}: "
            + string.Join(' ', hashes.Select(each => $"{each.Hash}@{each.CompactRevision}")));
    }

    /// <summary>Compares key hashes at one revision while writes may continue. The last compaction must precede that
    /// revision, so that all members have applied it.</summary>
    public async Task MustAgreeAtAsync(long revision)
    {
        var request = new HashKVRequest { Revision = revision };
        HashKVResponse[] hashes = await Task.WhenAll(
            _nodes.Keys.Select(name => AskAsync<HashKVResponse>(name, "Maintenance/HashKV", request)));
        Assert.True(hashes.Select(each => (each.Hash, each.CompactRevision)).Distinct().Count() == 1, $"{revision}: "
            + string.Join(' ', hashes.Select(each => $"{each.Hash}@{each.CompactRevision}")));
    }

    /// <summary>Retries a call to a member until it succeeds.</summary>
    public async Task<T> AskAsync<T>(string name, string method, IMessage request)
        where T : IMessage<T>, new()
    {
        T? answer = default;
        string last = "";
        await UntilAsync($"{name} answers {method}: {last}", async () =>
        {
            (answer, last) = await TryAsync<T>(_nodes[name], method, request);
            return answer is not null;
        });
        return answer!;
    }

    /// <summary>Makes a call that the member must reject.</summary>
    public Task<ApiException> RefuseAsync(string name, string method, IMessage request) =>
        Assert.ThrowsAsync<ApiException>(() => CallAsync<MemberPromoteResponse>(_nodes[name], method, request));

    public async ValueTask DisposeAsync()
    {
        foreach (NodeProcess node in _nodes.Values)
            await node.DisposeAsync();
        _folder.Dispose();
    }

    private readonly Dictionary<string, NodeProcess> _stopped = [];

    private NodeSettings SettingsOf(string name) => _complete(new NodeSettings(DirectoryOf(name)) { Name = name });

    public string DirectoryOf(string name) => Path.Combine(_folder.Path, name);

    // Tries the members in turn. If a change was applied but its response was lost, the retry is rejected.
    private async Task<T> AskAsync<T>(string method, IMessage request)
        where T : IMessage<T>, new()
    {
        T? answer = default;
        string last = "";
        await UntilAsync($"a member answers {method}", async () =>
        {
            foreach (NodeProcess node in _nodes.Values)
            {
                (answer, last) = await TryAsync<T>(node, method, request);
                if (answer is not null)
                    return true;
            }

            return false;
        }, () => last);
        return answer!;
    }

    public async Task<ulong> IdOfAsync(string name)
    {
        MemberListResponse list = await AskAsync<MemberListResponse>("Cluster/MemberList", new MemberListRequest());
        return list.Members.Single(member => member.Name == name).ID;
    }

    private static async Task<(T? Answer, string Refusal)> TryAsync<T>(
        NodeProcess node, string method, IMessage request)
        where T : IMessage<T>, new()
    {
        try
        {
            return (await CallAsync<T>(node, method, request).WaitAsync(TimeSpan.FromSeconds(10)), "");
        }
        catch (Exception refusal) when (refusal is ApiException or HttpRequestException or IOException
            or OperationCanceledException or TimeoutException)
        {
            return (default, $"{node.Settings.Name}: {refusal.Message}");
        }
    }

    private static async Task<T> CallAsync<T>(NodeProcess node, string method, IMessage request)
        where T : IMessage<T>, new()
    {
        using var client = new ApiClient(node.Url);
        return await client.CallAsync<T>(method, request).WaitAsync(WaitTimeout);
    }

    public async Task UntilAsync(string what, Func<Task<bool>> condition, Func<string>? last = null)
    {
        using var timer = new PeriodicTimer(Pause);
        using var deadline = new CancellationTokenSource(WaitTimeout);
        while (!await condition())
        {
            if (deadline.IsCancellationRequested)
            {
                IEnumerable<string> said = _nodes.Values.Select(node => $"== {node.Settings.Name}\n{node.Output}");
                Assert.Fail($"not within {WaitTimeout}: {what} {last?.Invoke()}\n{string.Join('\n', said)}");
            }

            await timer.WaitForNextTickAsync(CancellationToken.None);
        }
    }
}
