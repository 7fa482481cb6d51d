using Etcdserverpb;
using Kv.Ctl.Connections;
using Kv.Ctl.Parsing;
using static Kv.Ctl.Parsing.CommandException;

namespace Kv.Ctl.Commands;

internal static class MemberCommands
{
    private static readonly Flag
        PeerUrls = new("peer-urls", FlagKind.Text, "the member's peer URLs, separated by commas"),
        Learner = new("learner", FlagKind.Switch, "add the member without a vote");

    public static Command Group => new("member", "Manage the members of the cluster")
    {
        Children =
        [
            new("add <name>", "Add a member", AddAsync) { Flags = [PeerUrls, Learner] },
            new("remove <memberID>", "Remove a member", RemoveAsync),
            new("update <memberID>", "Change the peer URLs of a member", UpdateAsync) { Flags = [PeerUrls] },
            new("promote <memberID>", "Make a learner a voter", PromoteAsync),
            new("list", "List the members", ListAsync) { Flags = [KeyCommands.Consistency] },
        ],
    };

    private static async Task AddAsync(CommandContext context)
    {
        Arguments flags = context.Arguments;
        if (flags.Words.Length > 1)
        {
            throw BadArguments("too many arguments" + string.Concat(flags.Words
                .Where(word => word.StartsWith("http", StringComparison.OrdinalIgnoreCase))
                .Select(url => $", did you mean --peer-urls={url}")));
        }

        string name = context.Require(1, "member name not provided")[0];
        var request = new MemberAddRequest { PeerURLs = { ParseUrls(flags) }, IsLearner = flags.IsOn(Learner) };
        var response = await context.Client.WriteAsync(Rpc.MemberAdd, request);
        Member added = response.Member;
        var peers = response.Members.SelectMany(
            member => member.PeerURLs, (member, url) => $"{(member.ID == added.ID ? name : member.Name)}={url}");
        context.Printer.Print(
            response,
            Describe(added.ID, added.IsLearner ? "added as learner to" : "added to", response.Header),
            "",
            $"ETCD_NAME={GoString.Quote(name)}",
            $"ETCD_INITIAL_CLUSTER={GoString.Quote(string.Join(',', peers))}",
            $"ETCD_INITIAL_ADVERTISE_PEER_URLS={GoString.Quote(flags.Text(PeerUrls))}",
            "ETCD_INITIAL_CLUSTER_STATE=\"existing\"");
    }

    private static async Task RemoveAsync(CommandContext context)
    {
        var request = new MemberRemoveRequest { ID = ParseId(context) };
        var result = await context.Client.WriteAsync(Rpc.MemberRemove, request);
        context.Printer.Print(result, Describe(request.ID, "removed from", result.Header));
    }

    private static async Task UpdateAsync(CommandContext context)
    {
        var request = new MemberUpdateRequest { ID = ParseId(context), PeerURLs = { ParseUrls(context.Arguments) } };
        var result = await context.Client.WriteAsync(Rpc.MemberUpdate, request);
        context.Printer.Print(result, Describe(request.ID, "updated in", result.Header));
    }

    private static async Task PromoteAsync(CommandContext context)
    {
        ulong id = ParseId(context);
        var result = await context.Client.WriteAsync(Rpc.MemberPromote, new() { ID = id });
        context.Printer.Print(result, Describe(id, "promoted in", result.Header));
    }

    private static async Task ListAsync(CommandContext context)
    {
        var request = new MemberListRequest { Linearizable = !KeyCommands.IsSerializable(context.Arguments) };
        var list = await context.Client.ReadAsync(Rpc.MemberList, request);
        string[] titles = ["ID", "status", "name", "peer addrs", "client addrs", "is learner"];
        if (!context.Printer.TryPrintTable(titles, list.Members.Select(ToRow)))
            context.Printer.Print(list);
    }

    private static object[] ToRow(Member member) =>
    [
        $"{member.ID:x}", member.Name.Length == 0 ? "unstarted" : "started", member.Name,
        string.Join(',', member.PeerURLs), string.Join(',', member.ClientURLs), member.IsLearner,
    ];

    private static string Describe(ulong id, string change, ResponseHeader header) =>
        $"Member {id,16:x} {change} cluster {header.ClusterId,16:x}";

    private static ulong ParseId(CommandContext context) => GoNumber.ParseMemberId(
        context.Require(1, "member ID is not provided")[0],
        fault => $"bad member ID arg ({fault}), expecting ID in Hex");

    private static string[] ParseUrls(Arguments flags)
    {
        if (flags.Text(PeerUrls).Length == 0)
            throw BadArguments("member peer urls not provided");
        string[] urls = flags.Text(PeerUrls).Split(',', StringSplitOptions.TrimEntries);
        foreach (string url in urls)
        {
            string? fault = url.Split('/') switch
            {
                ["unix:" or "unixs:", ..] => null,
                not ["http:" or "https:", "", _, ..] => "URL scheme must be http, https, unix, or unixs",
                [_, _, var host, ..] when host.LastIndexOf(':') <= host.LastIndexOf(']') =>
                    "URL address does not have the form \"host:port\"",
                { Length: > 3 } => "URL must not contain a path",
                _ => null,
            };
            if (fault is not null)
                throw new CommandException(ExitCode.Error, $"{fault}: {url}");
        }

        return urls;
    }
}
