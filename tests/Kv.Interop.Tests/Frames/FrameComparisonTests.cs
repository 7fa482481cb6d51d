using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Frames;

/// <summary>Makes the same calls to etcd and to kv-node, and compares what a gRPC library would hide: the headers, the
/// trailers, the division of messages among frames, and the end of each stream. A client with a small gRPC layer of its
/// own can depend on all of these. The transcript names the program wherever the two differ.</summary>
public sealed class FrameComparisonTests
{
    [Fact]
    public async Task Responses_differ_from_those_of_etcd_only_where_the_transcript_says_so()
    {
        using var folder = new TempDirectory();
        await using NodeProcess etcd = await NodeProcess.StartAsync(NodeProgram.Etcd35, new(folder["etcd"]));
        await using NodeProcess ours = await NodeProcess.StartAsync(NodeProgram.Ours, new(folder["ours"]));
        using var etcdPlayer = new CallPlayer(etcd);
        using var ourPlayer = new CallPlayer(ours);

        Transcript.Check("calls.txt", command => Compare(etcdPlayer.Play(command), ourPlayer.Play(command)));
    }

    private static string Compare(List<string> etcd, List<string> ours)
    {
        int first = etcd.Zip(ours).TakeWhile(pair => pair.First == pair.Second).Count();
        int last = etcd.Skip(first).Reverse().Zip(ours.Skip(first).Reverse())
            .TakeWhile(pair => pair.First == pair.Second).Count();
        string[] lines =
        [
            .. etcd[..first],
            .. etcd[first..^last].Select(line => $"etcd:    {line}"),
            .. ours[first..^last].Select(line => $"kv-node: {line}"),
            .. etcd[^last..],
        ];
        return string.Join('\n', lines);
    }
}
