using System.Globalization;
using System.Text.RegularExpressions;
using Etcdserverpb;
using Grpc.Core;
using Kvoperator;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Operator.Members.EarlierReleases;

/// <summary>Gets a member's description without the gRPC service MemberState, which etcd and kv-node releases before
/// 10.5.0 lack. Those kv-node releases add the same facts as headers to their response to Maintenance.Status, if the
/// request names the headers. Each release knows only some of the headers, and etcd knows none.</summary>
internal static partial class StatusHeaders
{
    private const string Release = "kv-release";
    private const string Clients = "kv-clients";
    private const string Writes = "kv-writes";
    private const string LastEntry = "kv-last-entry";
    private const string Checked = "kv-checked";
    private const string Repaired = "kv-repaired";
    private const string Damaged = "kv-damaged";
    private const string Hashes = "kv-hashes";
    private const string Quotas = "kv-quotas";
    private const string Preferred = "kv-preferred";

    private static readonly string[] Names =
        [Release, Clients, Writes, LastEntry, Checked, Repaired, Damaged, Hashes, Quotas, Seals.Header, Preferred];

    /// <summary>Asks a member for its state with the call Maintenance.Status and its extra headers.</summary>
    /// <returns>The member's description. It lacks the cluster's version, which the Status call does not
    /// report.</returns>
    public static async Task<MemberDescription> DescribeAsync(CallInvoker member, CallOptions options)
    {
        Metadata asked = [.. options.Headers ?? [], .. Names.Select(name => new Metadata.Entry(name, "?"))];
        using AsyncUnaryCall<StatusResponse> call =
            new Maintenance.MaintenanceClient(member).StatusAsync(new StatusRequest(), options.WithHeaders(asked));
        return Translate(await call, await call.ResponseHeadersAsync);
    }

    /// <summary>Tells a member of a release before 10.5.0 whether it runs in a zone that is preferred for the leader.
    /// Those releases have no call for that, and take it as a header of Maintenance.Status.</summary>
    public static async Task SetPreferredAsync(CallInvoker member, bool isPreferred, CallOptions options)
    {
        Metadata headers = [.. options.Headers ?? [], new(Preferred, isPreferred ? "yes" : "no")];
        await new Maintenance.MaintenanceClient(member).StatusAsync(new StatusRequest(), options.WithHeaders(headers));
    }

    /// <summary>Builds a member's description from its response to Maintenance.Status and that response's headers, in
    /// which kv-node releases before 10.5.0 report their further state. A missing header leaves its field at the
    /// default.</summary>
    public static MemberDescription Translate(StatusResponse status, Metadata headers)
    {
        var described = new MemberDescription
        {
            Status = status,
            Release = headers.GetValue(Release) ?? "",
            HasAlarms = status.Errors.Any(error => error.Contains("alarm", StringComparison.OrdinalIgnoreCase)),
            IsMemoryFull = status.Errors.Any(error => error.Contains("memory is nearly", StringComparison.Ordinal)),
            LastEntry = ReadPosition(headers.GetValue(LastEntry)),
            CheckedAt = ReadNumber(headers.GetValue(Checked)),
            RepairedAt = ReadNumber(headers.GetValue(Repaired)),
            DamagedFile = ReadFile(headers.GetValue(Damaged)),
            LastComparison = ReadHashes(headers.GetValue(Hashes)),
            Clients = ReadClients(headers.GetValue(Clients)),
        };

        // The header has the number of writes and their total duration in seconds, such as "120/0.35".
        if (headers.GetValue(Writes)?.Split('/') is [var count, var seconds] &&
            double.TryParse(seconds, CultureInfo.InvariantCulture, out double sum))
        {
            (described.Writes, described.WriteSeconds) = (ReadNumber(count), sum);
        }

        if (headers.GetValue(Quotas) is { } fingerprint)
            described.QuotasFingerprint = fingerprint;
        if (headers.GetValue(Preferred) is { } word)
            described.IsPreferred = word == "yes";

        // A seal makes the cluster refuse all writes, as during a switchover to another site.
        if (headers.GetValue(Seals.Header) is { } seal)
            described.Seal = seal;
        return described;
    }

    private static long ReadNumber(string? text) =>
        long.TryParse(text, NumberStyles.None, null, out long number) ? number : 0;

    private static DamagedFile ReadFile(string? name) => name switch
    {
        "wal" => DamagedFile.Wal,
        "database" => DamagedFile.Database,
        _ => DamagedFile.None,
    };

    // Parses the term and index of a log entry, such as "3/1207". Returns null if the text is missing or has another
    // form.
    private static LogPosition? ReadPosition(string? text)
    {
        if (text?.Split('/') is not [var termText, var indexText])
            return null;
        if (!ulong.TryParse(termText, NumberStyles.None, null, out ulong term))
            return null;
        if (!ulong.TryParse(indexText, NumberStyles.None, null, out ulong index))
            return null;
        return new LogPosition { Term = term, Index = index };
    }

    // Parses a list of recent clients, such as "plain/10.0.0.7/0,tls/10.0.0.8/37". Each entry has the kind of
    // connection, the address, and the seconds since the client was last seen. The text "none" gives an empty list, and
    // a missing header gives null.
    private static RecentClients? ReadClients(string? text)
    {
        if (text is null)
            return null;
        var recent = new RecentClients();
        foreach (string client in text.Split(','))
        {
            if (client.Split('/') is not [var kind, var address, var absence])
                continue;
            recent.Clients.Add(
                new RecentClient { Address = address, HasTls = kind == "tls", AbsentSeconds = ReadNumber(absence) });
        }

        return recent;
    }

    // Parses the result of a comparison of the members' data, such as "at revision 12: 5b65=123 (a copy),
    // 73b0=unknown", in which each entry has a member's ID and its hash. Returns null if the header is missing or says
    // "none".
    private static ComparedHashes? ReadHashes(string? text)
    {
        if (text is null || ComparedRevision().Match(text) is not { Success: true } revision)
            return null;
        var compared = new ComparedHashes { Revision = ReadNumber(revision.Groups[1].Value) };
        foreach (Match member in MemberHash().Matches(text))
        {
            var each = new ComparedHash
            {
                MemberId = Convert.ToUInt64(member.Groups["id"].Value, fromBase: 16),
                IsCopy = member.Groups["copy"].Success,
            };
            if (uint.TryParse(member.Groups["hash"].Value, NumberStyles.None, null, out uint hash))
                each.Hash = hash;
            compared.Members.Add(each);
        }

        return compared;
    }

    [GeneratedRegex("^at revision ([0-9]+):")]
    private static partial Regex ComparedRevision();

    [GeneratedRegex(@" (?<id>[0-9a-f]{1,16})=(?<hash>\w+)(?<copy> \(a copy\))?")]
    private static partial Regex MemberHash();
}
