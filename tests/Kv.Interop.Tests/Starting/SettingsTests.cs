using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Starting;

/// <summary>Starts etcd 3.5 and kv-node with each line of <c>cases/*.txt</c>. Either both refuse, or both report the
/// same health, IDs, name and advertised URLs. The exceptions are in <c>deviations.txt</c>.</summary>
[OutsideGate("ConfigurationTranscripts and FlagSourcesTests check the flags without starting servers.")]
public sealed class SettingsTests : IAsyncLifetime
{
    private const string Refuses = "refuses";
    private const string Healthy = """serves {"health":"true",""";
    private const int ConcurrentCases = 4;

    private readonly TempDirectory _folder = new();
    private int _serverCount;

    public static TheoryData<string> Files => [.. CaseFiles];

    private static IEnumerable<string> CaseFiles =>
        Directory.GetFiles(IsolatedServer.Source("cases")).Select(path => $"cases/{Path.GetFileName(path)}");

    [Theory]
    [MemberData(nameof(Files))]
    public Task Both_servers_do_the_same(string file) => CompareAsync(
        LinesOf(file),
        (_, etcd, ours) => etcd == ours && (ours == Refuses || ours.StartsWith(Healthy, StringComparison.Ordinal)));

    [Fact]
    public Task Each_deviation_is_as_listed() => CompareAsync(
        LinesOf("deviations.txt"),
        (line, etcd, ours) => line.StartsWith("only_etcd_serves;", StringComparison.Ordinal)
            ? etcd != Refuses && ours == Refuses
            : etcd == Refuses && ours.StartsWith(Healthy, StringComparison.Ordinal));

    public async ValueTask InitializeAsync()
    {
        var authority = new TestAuthority();
        await File.WriteAllTextAsync(_folder["ca.crt"], authority.Pem);
        authority.Issue("member", new TestCertificateOptions { Hosts = ["127.0.0.1"] })
            .WriteTo(_folder["member.crt"], _folder["member.key"]);
        await using var first = new IsolatedServer(NodeProgram.Etcd35, "etcd --data-dir ../used.etcd", _folder["0"]);
        Assert.True(await first.BecomesReadyAsync(), first.Output.Text);
        await first.StopAsync("TERM");
    }

    public ValueTask DisposeAsync()
    {
        _folder.Dispose();
        return ValueTask.CompletedTask;
    }

    private static IEnumerable<string> LinesOf(string file) =>
        File.ReadLines(IsolatedServer.Source(file)).Where(line => line is [not '#', ..]);

    private async Task CompareAsync(IEnumerable<string> lines, Func<string, string, string, bool> isExpected)
    {
        var unexpected = new ConcurrentQueue<string>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = ConcurrentCases };
        await Parallel.ForEachAsync(lines, options, async (line, _) =>
        {
            (string Result, string Log)[] both =
                await Task.WhenAll(ObserveAsync(NodeProgram.Etcd35, line), ObserveAsync(NodeProgram.Ours, line));
            if (!isExpected(line, both[0].Result, both[1].Result))
                unexpected.Enqueue($"$ {line}\netcd: {both[0]}\nkv-node: {both[1]}\n");
        });
        Assert.True(unexpected.IsEmpty, string.Join('\n', unexpected));
    }

    private async Task<(string Result, string Log)> ObserveAsync(NodeProgram program, string line)
    {
        string folder = _folder[$"{Interlocked.Increment(ref _serverCount)}"];
        await using var server = new IsolatedServer(program, line, folder);
        string result = await server.BecomesReadyAsync()
            ? $"serves {string.Join(' ', (await server.QueryAsync()).Select(Normalize))}"
            : server.ExitCode is 1 or 2 ? Refuses : $"exits with {server.ExitCode}";
        return (result, string.Join('\n', server.Output.Text.Split('\n').TakeLast(2)));
    }

    // The term depends on timing.
    private static string Normalize(string body)
    {
        if (!body.StartsWith('{'))
            return body;
        JsonNode json = JsonNode.Parse(body)!;
        json["header"]?.AsObject().Remove("raft_term");
        return json.ToJsonString();
    }
}
