using Etcdserverpb;
using Kv.Ctl.Connections;
using Kv.Ctl.Output;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Commands;

internal static class LeaseCommands
{
    private static readonly Flag
        Keys = new("keys", FlagKind.Switch, "also list the attached keys"),
        Once = new("once", FlagKind.Switch, "renew the lease once and exit");

    public static Command Group => new("lease", "Manage leases")
    {
        Children =
        [
            new("grant <ttl>", "Create a lease with a TTL in seconds", GrantAsync),
            new("revoke <leaseID>", "Delete a lease and its keys", RevokeAsync),
            new("timetolive <leaseID>", "Show the remaining time of a lease", ShowAsync) { Flags = [Keys] },
            new("list", "List the leases", ListAsync),
            new("keep-alive <leaseID>", "Renew a lease until interrupted", KeepAliveAsync) { Flags = [Once] },
        ],
    };

    private static async Task GrantAsync(CommandContext context)
    {
        string text = context.Require(1, "lease grant command needs TTL argument")[0];
        var request = new LeaseGrantRequest { TTL = GoNumber.Parse(text, 10, fault => $"bad TTL ({fault})") };
        var lease = await context.Client.ReadAsync(Rpc.LeaseGrant, request)
            .OrFailAsync(ExitCode.Error, "failed to grant lease");
        context.Printer.Print(lease, $"{Name(lease.ID)} granted with TTL({lease.TTL}s)");
    }

    private static async Task RevokeAsync(CommandContext context)
    {
        var request = new LeaseRevokeRequest { ID = ParseId(context, "lease revoke command needs 1 argument") };
        var response = await context.Client.ReadAsync(Rpc.LeaseRevoke, request)
            .OrFailAsync(ExitCode.Error, "failed to revoke lease");
        context.Printer.Print(response, $"{Name(request.ID)} revoked");
    }

    private static async Task ShowAsync(CommandContext context)
    {
        long id = ParseId(context, "lease timetolive command needs lease ID as argument");
        var request = new LeaseTimeToLiveRequest { ID = id, Keys = context.Arguments.IsOn(Keys) };
        var lease = await context.Client.ReadAsync(Rpc.LeaseTimeToLive, request)
            .OrFailAsync(ExitCode.BadConnection);
        string keys = request.Keys ? $", attached keys({Responses.Show(lease.Keys.Select(GoString.ToText))})" : "";
        context.Printer.Print(lease, lease is { GrantedTTL: 0, TTL: -1 }
            ? $"{Name(id)} already expired"
            : $"{Name(id)} granted with TTL({lease.GrantedTTL}s), remaining({lease.TTL}s){keys}");
    }

    private static async Task ListAsync(CommandContext context)
    {
        var list = await context.Client.ReadAsync(Rpc.LeaseLeases, new())
            .OrFailAsync(ExitCode.BadConnection);
        context.Printer.Print(
            list, [$"found {list.Leases.Count} leases", .. list.Leases.Select(lease => GoNumber.ToLeaseId(lease.ID))]);
    }

    private static async Task KeepAliveAsync(CommandContext context)
    {
        long id = ParseId(context, "lease keep-alive command needs lease ID as argument");
        var renewal = new LeaseRenewal(context.Client, id);
        if (context.Arguments.IsOn(Once))
        {
            var lease = await renewal.RenewAsync(context.Client.CommandTimeout, context.Terminal.Interrupted)
                .OrFailAsync(ExitCode.BadConnection);
            if (lease.TTL <= 0)
                throw new CommandException(ExitCode.BadConnection, "etcdserver: requested lease not found");
            Print(lease);
            return;
        }

        await renewal.RunAsync(context.Client.CommandTimeout, Print, context.Terminal.Interrupted);
        if (!renewal.WasAnswered)
            throw new CommandException(ExitCode.BadConnection, RequestException.TimedOut);
        if (context.Printer.IsSimple)
            context.Terminal.WriteLine($"{Name(id)} expired or revoked.");

        void Print(LeaseKeepAliveResponse lease) =>
            context.Printer.Print(lease, $"{Name(id)} keepalived with TTL({lease.TTL})");
    }

    private static string Name(long id) => $"lease {GoNumber.ToLeaseId(id)}";

    private static long ParseId(CommandContext context, string ifMissing) => GoNumber.Parse(
        context.Require(1, ifMissing)[0], 16, fault => $"bad lease ID arg ({fault}), expecting ID in Hex");

    private static async Task<T> OrFailAsync<T>(this Task<T> request, ExitCode code, string? summary = null)
    {
        try
        {
            return await request;
        }
        catch (RequestException failure)
        {
            throw new CommandException(code, summary is null ? failure.Message : $"{summary} ({failure.Message})");
        }
    }
}
