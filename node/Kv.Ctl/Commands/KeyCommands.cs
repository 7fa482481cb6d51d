using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Ctl.Connections;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;
using static Etcdserverpb.RangeRequest.Types;
using static Kv.Ctl.Parsing.CommandException;
using static Kv.Ctl.Parsing.FlagKind;

namespace Kv.Ctl.Commands;

/// <summary>get, put, del and compaction. The lines of a transaction use the same request parsers.</summary>
internal static class KeyCommands
{
    public static readonly Flag
        Consistency = new("consistency", Text, "l for a linearizable read, s for a serializable one", "l"),
        Previous = new("prev-kv", Switch, "also print the previous key and value");

    private static readonly Flag
        CountOnly = new("count-only", Switch, "print only the number of keys; requires -w fields"),
        KeysOnly = new("keys-only", Switch, "omit the values"),
        ValuesOnly = new("print-value-only", Switch, "omit the keys; requires -w simple"),
        Limit = new("limit", Number, "return at most this many keys"),
        CreatedMax = new("max-create-rev", Number, "omit keys created after this revision"),
        CreatedMin = new("min-create-rev", Number, "omit keys created before this revision"),
        ModifiedMax = new("max-mod-rev", Number, "omit keys last modified after this revision"),
        ModifiedMin = new("min-mod-rev", Number, "omit keys last modified before this revision"),
        Order = new("order", Text, "ASCEND or DESCEND"),
        SortBy = new("sort-by", Text, "KEY, VALUE, VERSION, CREATE or MODIFY"),
        Revision = new("rev", Number, "read at this revision instead of the latest"),
        Streamed = new("stream", Switch, "receive the result in chunks, which saves memory on the server"),
        LeaseId = new("lease", Text, "attach the key to this lease (hexadecimal ID)", "0"),
        KeepValue = new("ignore-value", Switch, "keep the key's current value"),
        KeepLease = new("ignore-lease", Switch, "keep the key's current lease"),
        Range = new("range", Switch, "delete a range without the warning and its delay"),
        Physical = new("physical", Switch, "wait until the old revisions are removed from the database");

    public static Command Get => new("get [options] <key> [range_end]", "Read a key or a range of keys", GetAsync)
    {
        Flags =
        [
            Consistency, CountOnly, KeysOnly, ValuesOnly, Limit, CreatedMax, CreatedMin, ModifiedMax, ModifiedMin,
            Order, SortBy, Revision, Streamed, KeySpan.Prefix, KeySpan.FromKey,
        ],
    };

    public static Command Put => new("put [options] <key> [value]", "Write a key", PutAsync)
    {
        Details = "A missing value is read from standard input. Put -- before a key or value that starts with a dash.",
        Flags = [LeaseId, Previous, KeepValue, KeepLease],
    };

    public static Command Delete => new("del [options] <key> [range_end]", "Delete a key or a range", DeleteAsync)
    {
        Flags = [KeySpan.Prefix, KeySpan.FromKey, Previous, Range],
    };

    public static Command Compaction =>
        new("compaction <revision>", "Discard the history before a revision", CompactAsync) { Flags = [Physical] };

    public static bool IsSerializable(Arguments flags) => flags.Text(Consistency) switch
    {
        "s" => true,
        "l" => false,
        var other => throw new CommandException(ExitCode.BadFeature, $"unknown consistency flag \"{other}\""),
    };

    public static RangeRequest ParseGet(Arguments flags)
    {
        KeySpan span = ParseSpan("get", flags);
        if (flags.IsOn(KeysOnly) && flags.IsOn(CountOnly))
            throw BadArguments("`--keys-only` and `--count-only` cannot be set at the same time, choose one");
        var request = new RangeRequest
        {
            Key = span.Key,
            RangeEnd = span.End,
            Serializable = IsSerializable(flags),
            Limit = flags.Number(Limit),
            Revision = Math.Max(0, flags.Number(Revision)),
            SortOrder = ParseOrder(flags.Text(Order)),
            SortTarget = ParseTarget(flags.Text(SortBy)),
            KeysOnly = flags.IsOn(KeysOnly),
            CountOnly = flags.IsOn(CountOnly),
        };
        (request.MinCreateRevision, request.MaxCreateRevision) = ParseBounds(flags, CreatedMin, CreatedMax, "Create");
        (request.MinModRevision, request.MaxModRevision) = ParseBounds(flags, ModifiedMin, ModifiedMax, "Mod");

        // This is the natural order. Asking for it would make the server read the whole range despite a limit.
        if (request is { SortTarget: SortTarget.Key, SortOrder: SortOrder.Ascend })
            request.SortOrder = SortOrder.None;
        return request;
    }

    public static PutRequest ParsePut(Arguments flags, Func<byte[]> readInput)
    {
        ByteString value = (flags.Words, flags.IsOn(KeepValue)) switch
        {
            ([_], true) => ByteString.Empty,
            ([_, _, ..], true) => throw BadArguments("put command needs only 1 argument when 'ignore-value' is set"),
            ([_, var given, ..], false) => given.ToBytes(),
            ([_], false) when readInput() is { Length: > 0 } input => ByteString.CopyFrom(input),
            _ => throw BadArguments("put command needs 1 argument and input from stdin or 2 arguments"),
        };
        return new PutRequest
        {
            Key = flags.Words[0].ToBytes(),
            Value = value,
            Lease = GoNumber.Parse(flags.Text(LeaseId), 16, fault => $"bad lease ID ({fault}), expecting ID in Hex"),
            PrevKv = flags.IsOn(Previous),
            IgnoreValue = flags.IsOn(KeepValue),
            IgnoreLease = flags.IsOn(KeepLease),
        };
    }

    public static async Task<DeleteRangeRequest> ParseDeleteAsync(Arguments flags, Terminal terminal)
    {
        KeySpan span = ParseSpan("del", flags, wordsMax: 2);
        if (flags.Words is [var key, var end] && !flags.IsOn(Range))
        {
            terminal.WriteErrorLine(
                $"Warning: Keys between {GoString.Quote(key)} and {GoString.Quote(end)} will be deleted. Please "
                + "interrupt the command within next 2 seconds to cancel. You can provide `--range` flag to avoid the "
                + "delay.");
            await Task.Delay(TimeSpan.FromSeconds(2), terminal.Time, terminal.Interrupted);
        }

        return new DeleteRangeRequest { Key = span.Key, RangeEnd = span.End, PrevKv = flags.IsOn(Previous) };
    }

    private static async Task GetAsync(CommandContext context)
    {
        RangeRequest request = ParseGet(context.Arguments);
        context.Printer.OmitsKeys = context.Arguments.IsOn(ValuesOnly);
        if (request.CountOnly && context.Printer.Format != "fields")
            throw BadArguments("--count-only is only for `--write-out=fields`");
        if (context.Printer is { OmitsKeys: true, IsSimple: false })
            throw BadArguments("print-value-only is only for `--write-out=simple`");

        ClusterClient client = context.Client;
        var policy = new CallPolicy(IsRepeatable: true, client.CommandTimeout);
        context.Printer.PrintKeys(context.Arguments.IsOn(Streamed)
            ? await client.RunAsync(ReadChunksAsync, policy, context.Terminal.Interrupted)
            : await client.ReadAsync(Rpc.Range, request));

        async Task<RangeResponse> ReadChunksAsync(MemberConnection member, CallOptions options)
        {
            using var call = member.OpenStream(Rpc.RangeStream, request, options);
            var whole = new RangeResponse();
            await foreach (RangeStreamResponse chunk in call.ResponseStream.ReadAllAsync())
                whole.MergeFrom(chunk.RangeResponse);
            return whole;
        }
    }

    private static async Task PutAsync(CommandContext context)
    {
        PutRequest request = ParsePut(context.Arguments, context.Terminal.ReadToEnd);
        var response = await context.Client.WriteAsync(Rpc.Put, request);
        context.Printer.PrintKeys(response);
    }

    private static async Task DeleteAsync(CommandContext context)
    {
        DeleteRangeRequest request = await ParseDeleteAsync(context.Arguments, context.Terminal);
        var response = await context.Client.WriteAsync(Rpc.DeleteRange, request);
        context.Printer.PrintKeys(response);
    }

    private static async Task CompactAsync(CommandContext context)
    {
        long revision = GoNumber.Parse(context.Require(1, "compaction command needs 1 argument")[0], 10);
        var request = new CompactionRequest { Revision = revision, Physical = context.Arguments.IsOn(Physical) };
        await context.Client.WriteAsync(Rpc.Compact, request);
        context.Terminal.WriteLine($"compacted revision {revision}");
    }

    private static KeySpan ParseSpan(string command, Arguments flags, int wordsMax = int.MaxValue)
    {
        if (flags.Words.Length == 0 || flags.Words.Length > wordsMax)
            throw BadArguments($"{command} command needs one argument as key and an optional argument as range_end");
        if (flags.IsOn(KeySpan.Prefix) && flags.IsOn(KeySpan.FromKey))
            throw BadArguments("`--prefix` and `--from-key` cannot be set at the same time, choose one");
        if (flags.Words.Length > 1 && (flags.IsOn(KeySpan.Prefix) || flags.IsOn(KeySpan.FromKey)))
            throw BadArguments("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
        return KeySpan.Of(flags.Words, flags);
    }

    private static (long Min, long Max) ParseBounds(Arguments flags, Flag lower, Flag upper, string kind)
    {
        (long min, long max) = (Math.Max(0, flags.Number(lower)), Math.Max(0, flags.Number(upper)));
        return max == 0 || min <= max
            ? (min, max)
            : throw new CommandException(ExitCode.BadFeature, $"getMin{kind}Rev(={min}) > getMax{kind}Rev(={max})");
    }

    private static SortOrder ParseOrder(string text) => text.ToUpperInvariant() switch
    {
        "" => SortOrder.None,
        "ASCEND" => SortOrder.Ascend,
        "DESCEND" => SortOrder.Descend,
        _ => throw new CommandException(ExitCode.BadFeature, $"bad sort order {text}"),
    };

    private static SortTarget ParseTarget(string text) => text.ToUpperInvariant() switch
    {
        "" or "KEY" => SortTarget.Key,
        "CREATE" => SortTarget.Create,
        "MODIFY" => SortTarget.Mod,
        "VALUE" => SortTarget.Value,
        "VERSION" => SortTarget.Version,
        _ => throw new CommandException(ExitCode.BadFeature, $"bad sort target {text}"),
    };
}
