using Etcdserverpb;
using Kv.Ctl.Connections;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;
using static Etcdserverpb.Compare.Types;

namespace Kv.Ctl.Commands;

internal static class TxnCommand
{
    private static readonly Flag Interactive = new("interactive", FlagKind.Switch, "prompt for each part", Letter: 'i');

    public static Command Definition => new("txn", "Run a transaction from standard input", RunAsync)
    {
        Details = """
            The input has three parts, each ended by an empty line: the comparisons, the requests to run if all
            comparisons hold, and the requests to run otherwise.

            A comparison looks like value("key") = "text". It tests value, version, create, mod or lease with
            =, !=, < or >. A request is a get, put or del command.
            """,
        Flags = [Interactive],
    };

    private static async Task RunAsync(CommandContext context)
    {
        context.Require(0, "txn command does not accept argument");
        var client = context.Client; // A password prompt comes before the transaction's input.
        var request = new TxnRequest { Compare = { ReadPart(context, "compares:").Select(ParseComparison) } };
        foreach (string line in ReadPart(context, "success requests (get, put, del):"))
            request.Success.Add(await ParseRequestAsync(line, context.Terminal));
        foreach (string line in ReadPart(context, "failure requests (get, put, del):"))
            request.Failure.Add(await ParseRequestAsync(line, context.Terminal));
        context.Printer.PrintKeys(await client.WriteAsync(Rpc.Txn, request));
    }

    private static IEnumerable<string> ReadPart(CommandContext context, string prompt)
    {
        if (context.Arguments.IsOn(Interactive))
            context.Terminal.WriteLine(prompt);
        while ((context.Terminal.ReadLine() ?? throw Invalid("EOF")).Trim() is { Length: > 0 } line)
            yield return line;
    }

    private static async Task<RequestOp> ParseRequestAsync(string line, Terminal terminal)
    {
        string[] words = GoString.Split(line);
        if (words.Length < 2)
            throw Invalid($"invalid txn compare request: {line}");
        var requests = new Command("", "") { Children = [KeyCommands.Get, KeyCommands.Put, KeyCommands.Delete] };
        var path = CommandPath.Find(requests, words);
        Arguments flags;
        try
        {
            flags = new Arguments(path.Command.Flags, path.Rest);
        }
        catch (CommandException)
        {
            throw Invalid($"invalid txn request: {line}");
        }

        return path.Command.Name switch
        {
            "get" => new RequestOp { RequestRange = KeyCommands.ParseGet(flags) },
            "put" => new RequestOp { RequestPut = KeyCommands.ParsePut(flags, readInput: () => []) },
            "del" => new RequestOp { RequestDeleteRange = await KeyCommands.ParseDeleteAsync(flags, terminal) },
            _ => throw Invalid($"invalid txn request: {line}"),
        };
    }

    private static Compare ParseComparison(string line)
    {
        (string target, string key, string relation, string value) = SplitComparison(line);
        Compare comparison = target switch
        {
            "val" or "value" => new() { Target = CompareTarget.Value, Value = value.ToBytes() },
            "ver" or "version" => new() { Target = CompareTarget.Version, Version = Number(10) },
            "c" or "create" => new() { Target = CompareTarget.Create, CreateRevision = Number(10) },
            "m" or "mod" => new() { Target = CompareTarget.Mod, ModRevision = Number(10) },
            "lease" => new() { Target = CompareTarget.Lease, Lease = Number(16) },
            _ => throw Invalid($"malformed comparison: {line} (unknown target {target})"),
        };
        comparison.Key = key.ToBytes();
        comparison.Result = relation switch
        {
            "=" => CompareResult.Equal,
            "!=" => CompareResult.NotEqual,
            "<" => CompareResult.Less,
            ">" => CompareResult.Greater,
            _ => throw Invalid($"malformed comparison: {line} (unknown operator {relation})"),
        };
        return comparison;

        long Number(int radix) => GoNumber.FindFault(value, radix, isSigned: true, out Int128 number) is null
            ? (long)number
            : throw Invalid($"invalid txn compare request: {line}");
    }

    private static (string Target, string Key, string Relation, string Value) SplitComparison(string line)
    {
        if (line.Split('(', 2) is not [string target, string operands])
            throw Invalid($"malformed comparison: {line}");
        ReadOnlySpan<char> rest = operands.TrimStart();
        string? key = GoString.TakeQuoted(ref rest);
        string relation = "";
        if (key is not null && rest is [')', ' ' or '\t', ..])
        {
            rest = rest[1..].TrimStart();
            relation = rest.ToString().Split(' ', '\t')[0];
            rest = rest[relation.Length..].TrimStart();
            if (GoString.TakeQuoted(ref rest) is { } value)
                return (target, key, relation, value);
        }

        throw Invalid($"malformed comparison: {line}; got {target}({GoString.Quote(key)}) {relation} \"\"");
    }

    private static CommandException Invalid(string message) => new(ExitCode.InvalidInput, message);
}
