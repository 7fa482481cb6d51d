using System.Buffers;
using System.Text;
using System.Text.Json;
using Kv.Node.Tests.Peers;
using Kv.Peers;
using Kv.Peers.Wire;
using Kv.Raft;
using Kv.Server.Gateway;
using Kv.Store;

namespace Kv.Node.Tests.Fuzzing;

/// <summary>The parsers of what arrives from JSON clients and from peers. The first byte selects the kind.</summary>
internal static class WireTargets
{
    private static readonly string[] Paths = [.. GatewayRoutes.Paths.Order(StringComparer.Ordinal)];
    private static readonly StreamKind[] Kinds = [StreamKind.Appends, StreamKind.Messages];

    public static FuzzTarget Json { get; } = new(JsonExamples, AcceptsJson);

    public static FuzzTarget PeerStream { get; } = new(StreamExamples, AcceptsStream);

    public static FuzzTarget Membership { get; } = new(MembershipExamples, AcceptsMembership);

    private static IEnumerable<byte[]> JsonExamples()
    {
        (string Path, string Body)[] examples =
        [
            ("kv/put", """{"key":"YQ==","value":"-_8","lease":"12","prev_kv":true,"ignoreValue":false,"x":[1,{}]}"""),
            ("kv/range", """{"key":"\u0059Q","range_end":null,"limit":1e2,"sort_order":"DESCEND","sort_target":2}"""),
            ("kv/txn", """{"compare":[{"key":"YQ==","target":"MOD","mod_revision":-1.0}],"success":[{"request_txn":"""
                + """{"failure":[{"request_delete_range":{"key":"YQ=="}}]}}]}"""),
            ("watch", """ {"create_request":{"key":"YQ==","filters":["NOPUT",1]}} """),
            ("cluster/member/update", """{"ID":"18446744073709551615","peerURLs":["http://a:1","\ud83d\ude00\n"]}"""),
            ("auth/user/add", """{"name":"é","password":"p","options":{"no_password":true}}"""),
        ];
        return examples.Select(example =>
            (byte[])[(byte)Array.IndexOf(Paths, $"/v3/{example.Path}"), .. Encoding.UTF8.GetBytes(example.Body)]);
    }

    private static bool AcceptsJson(byte[] input)
    {
        if (input is not [var kind, .. var body])
            return false;
        GatewayRoute route = GatewayRoutes.Find(Paths[kind % Paths.Length])!;
        var scanner = new JsonScanner();
        int end = scanner.Read(body);
        scanner.End();
        if (!scanner.IsDone)
            return false;
        try
        {
            route.Request.Parser.ParseFrom(JsonRequest.ToMessage(body.AsSpan(0, end), route.Request));
            return true;
        }
        catch (InvalidJsonRequestException)
        {
            return false;
        }
    }

    private static IEnumerable<byte[]> StreamExamples()
    {
        var messages = new RandomMessages(new Random(1));
        return Enumerable.Range(0, 200)
            .Select(index => (byte[])
            [
                (byte)index,
                .. WireBytes.EncodeStream(
                    Kinds[index % 2],
                    (MessageStyle)(index % 3),
                    index % 2 == 0 ? [.. messages.Appends(3)] : [messages.Next()]),
            ])
            .Where(example => example.Length < 600);
    }

    // Whatever is decoded must survive being sent on.
    private static bool AcceptsStream(byte[] input)
    {
        if (input is not [var kind, .. var stream])
            return false;
        IStreamDecoder decoder = Kinds[kind % 2].CreateDecoder(new NodeId(1), new NodeId(2));
        ReadOnlySequence<byte> rest = WireBytes.Split(stream, () => 1 + kind);
        while (decoder.TryRead(ref rest, out Message? message) == FrameOutcome.Taken)
        {
            if (message is not null)
                Assert.NotNull(RaftMessageDecoder.TryDecode(WireBytes.Encode(message, MessageStyle.Etcd36)));
        }

        return rest.IsEmpty;
    }

    private static IEnumerable<byte[]> MembershipExamples()
    {
        var member = new ClusterMember(7, ["http://127.0.0.7:2380"], IsLearner: true, "m", ["http://127.0.0.7:2379"]);
        byte[] learner = MemberJson.EncodeLearner(member, learnersMax: 2);
        yield return [0, .. ConfChangeCodec.Encode(new ConfChange(1, ConfChangeType.AddNode, new NodeId(7), learner))];
        yield return [1, .. learner];
        yield return [1, .. MemberJson.EncodePromotion(7)];
        yield return [2, .. V2StoreJson.Encode([member], removed: [9], version: "3.5.0")];
    }

    private static bool AcceptsMembership(byte[] input)
    {
        if (input is not [var kind, .. var body])
            return false;
        try
        {
            return (kind % 3) switch
            {
                0 => ConfChangeCodec.TryDecode(body, out ConfChange? _),
                1 => MemberJson.Decode(body, out _) is not null && MemberJson.ReadLearnersMax(body) >= 0,
                _ => V2Document.Read(body) is not null,
            };
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
