using System.Diagnostics;
using Etcdserverpb;
using Grpc.Core;
using Kv.Ctl.Connections;
using Kv.Ctl.Output;
using Kv.Ctl.Parsing;
using Kv.Primitives;

namespace Kv.Ctl.Commands;

/// <summary>The commands that query each endpoint separately.</summary>
internal static class EndpointCommands
{
    public static readonly Flag WholeCluster = new("cluster", FlagKind.Switch, "use the client URLs of all members");

    private static readonly Flag Revision = new("rev", FlagKind.Number, "hash up to this revision; 0 is the latest");

    private static readonly string[] StatusTitles =
    [
        "endpoint", "ID", "version", "storage version", "db size", "in use", "percentage not in use", "quota",
        "is leader", "is learner", "raft term", "raft index", "raft applied index", "errors",
        "downgrade target version", "downgrade enabled",
    ];

    public static Command Group => new("endpoint", "Inspect each endpoint")
    {
        Flags = [WholeCluster],
        Children =
        [
            new("health", "Check that each endpoint has a quorum and no alarms", HealthAsync),
            new("status", "Show the version, size and Raft state of each endpoint", StatusAsync),
            new("hashkv", "Show the hash of each endpoint's key history", HashAsync) { Flags = [Revision] },
        ],
    };

    public static async Task<IReadOnlyList<string>> SelectAsync(CommandContext context)
    {
        if (!context.Arguments.IsOn(WholeCluster))
            return context.Settings.Endpoints;
        try
        {
            var list = await context.Client.ReadAsync(Rpc.MemberList, new() { Linearizable = true });
            return [.. list.Members.SelectMany(member => member.ClientURLs)];
        }
        catch (RequestException failure)
        {
            throw new CommandException(
                ExitCode.Error, $"failed to fetch endpoints from etcd cluster member list: {failure.Message}");
        }
    }

    private static async Task HealthAsync(CommandContext context)
    {
        IReadOnlyList<string> endpoints = await SelectAsync(context);
        Health[] results = await Task.WhenAll(endpoints.Select(each => CheckAsync(context.Connect(each), each)));
        if (context.Printer.IsSimple)
            Array.ForEach(results, result => result.Print(context));
        else
            context.Printer.PrintEndpoints(["endpoint", "health", "took", "error"], [.. results.Select(ToRow)]);
        if (!results.All(result => result.IsHealthy))
            throw new CommandException(ExitCode.Error, "unhealthy cluster");
    }

    private static async Task<Health> CheckAsync(ClusterClient client, string endpoint)
    {
        long start = Stopwatch.GetTimestamp();
        string? error = null;
        try
        {
            await client.ReadAsync(Rpc.Range, new() { Key = "health".ToBytes() });
        }
        catch (CommandException failure)
        {
            // Permissions are checked after the quorum has confirmed the read.
            error = failure is RequestException { StatusCode: StatusCode.PermissionDenied } ? null : failure.Message;
        }

        string took = GoDuration.Format(Stopwatch.GetElapsedTime(start));
        return new Health(endpoint, took, error ?? await DescribeAlarmsAsync(client));
    }

    private static async Task<string> DescribeAlarmsAsync(ClusterClient client)
    {
        try
        {
            var list = await client.ReadAsync(Rpc.Alarm, new());
            return list.Alarms.Count == 0
                ? ""
                : "Active Alarm(s): " + string.Concat(list.Alarms.Select(each => Responses.Show(each.Alarm) + " "));
        }
        catch (RequestException)
        {
            return "Unable to fetch the alarm list";
        }
    }

    private static Task StatusAsync(CommandContext context) => QueryAsync(context, "status", StatusTitles, async url =>
    {
        var status = await context.Connect(url).ReadAsync(Rpc.Status, new());
        return new EndpointRow(
            ToCells(url, status),
            json => json.Set("Endpoint", url).AddObject("Status", status, JsonFormat.Response),
            FieldsFormat.Of(url, status));
    });

    private static Task HashAsync(CommandContext context) =>
        QueryAsync(context, "hash", ["endpoint", "hash", "hash revision"], async url =>
        {
            var request = new HashKVRequest { Revision = context.Arguments.Number(Revision) };
            var hash = await context.Connect(url).ReadAsync(Rpc.HashKV, request);
            return new EndpointRow(
                [url, hash.Hash, hash.HashRevision],
                json => json.Set("Endpoint", url).AddObject("HashKV", hash, JsonFormat.Response),
                FieldsFormat.Of(url, hash));
        });

    private static async Task QueryAsync(
        CommandContext context, string subject, string[] titles, Func<string, Task<EndpointRow>> query)
    {
        List<EndpointRow> rows = [];
        string? error = null;
        foreach (var (endpoint, row) in (await SelectAsync(context)).Select(each => (each, query(each))).ToList())
        {
            try
            {
                rows.Add(await row);
            }
            catch (CommandException failure) when (
                failure is RequestException or { Message: RequestException.TimedOut })
            {
                error = failure.Message;
                context.Terminal.WriteErrorLine($"Failed to get the {subject} of endpoint {endpoint} ({error})");
            }
        }

        context.Printer.PrintEndpoints(titles, rows);
        if (error is not null)
            throw new CommandException(ExitCode.Error, subject == "hash" ? error : "");
    }

    private static object[] ToCells(string endpoint, StatusResponse status) =>
    [
        endpoint, $"{status.Header.MemberId:x}", status.Version, status.StorageVersion,
        HumanBytes.Format(status.DbSize), HumanBytes.Format(status.DbSizeInUse),
        $"{(status.DbSize == 0 ? 0 : 100 - (status.DbSizeInUse * 100 / status.DbSize))}%",
        HumanBytes.Format(status.DbSizeQuota), status.Leader == status.Header.MemberId, status.IsLearner,
        status.RaftTerm, status.RaftIndex, status.RaftAppliedIndex, string.Join(", ", status.Errors),
        status.DowngradeInfo?.TargetVersion ?? "", status.DowngradeInfo?.Enabled ?? false,
    ];

    private static EndpointRow ToRow(Health health) => new(
        [health.Endpoint, health.IsHealthy, health.Took, health.Error],
        json => json.Set("endpoint", health.Endpoint).Set("health", health.IsHealthy).Set("took", health.Took)
            .Add("error", health.Error),
        fields => fields.Quoted("Endpoint", health.Endpoint).Field("Health", health.IsHealthy)
            .Field("Took", health.Took).Field("Error", health.Error));

    private sealed record Health(string Endpoint, string Took, string Error)
    {
        public bool IsHealthy => Error.Length == 0;

        public void Print(CommandContext context)
        {
            if (IsHealthy)
                context.Terminal.WriteLine($"{Endpoint} is healthy: successfully committed proposal: took = {Took}");
            else
                context.Terminal.WriteErrorLine($"{Endpoint} is unhealthy: failed to commit proposal: {Error}");
        }
    }
}
