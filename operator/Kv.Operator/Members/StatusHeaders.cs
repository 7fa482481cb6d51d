using System.Globalization;
using System.Net;
using Kv.Operator.Planning;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Operator.Members;

/// <summary>The gRPC headers that kv-node adds to its Status response if the request names them. Earlier releases send
/// only some of them, and etcd sends none.</summary>
internal static class StatusHeaders
{
    public const string Preferred = "kv-preferred";

    private const string Release = "kv-release";
    private const string Clients = "kv-clients";
    private const string Writes = "kv-writes";
    private const string LastEntry = "kv-last-entry";
    private const string Checked = "kv-checked";
    private const string Repaired = "kv-repaired";
    private const string Damaged = "kv-damaged";
    private const string Hashes = "kv-hashes";
    private const string Quotas = "kv-quotas";

    private static readonly string[] Names =
        [Release, Clients, Writes, LastEntry, Checked, Repaired, Damaged, Hashes, Quotas, Seals.Header, Preferred];

    public static Metadata Request(Metadata? others) =>
        [.. others ?? [], .. Names.Select(name => new Metadata.Entry(name, "?"))];

    public static ObservedMemberStatus AddTo(ObservedMemberStatus status, Metadata headers) => status with
    {
        Release = headers.GetValue(Release) ?? "",
        PortUsers = headers.GetValue(Clients)?.Split(',').Select(ReadUser).OfType<PortUser>().ToArray(),
        Writes = headers.GetValue(Writes)?.Split('/') is [var count, var seconds] &&
            long.TryParse(count, NumberStyles.None, null, out long number) &&
            double.TryParse(seconds, CultureInfo.InvariantCulture, out double sum) && double.IsFinite(sum)
                ? (number, sum)
                : default,
        LastEntry = headers.GetValue(LastEntry)?.Split('/') is [var first, var second] &&
            ulong.TryParse(first, NumberStyles.None, null, out ulong term) &&
            ulong.TryParse(second, NumberStyles.None, null, out ulong index)
                ? (term, index)
                : null,
        CheckedAt = ReadTime(headers.GetValue(Checked)),
        RepairedAt = ReadTime(headers.GetValue(Repaired)),
        DamagedFile = headers.GetValue(Damaged) is ("wal" or "database") and var file ? file : null,
        Hashes = headers.GetValue(Hashes) is { Length: <= 1000 } hashes and not "none" ? hashes : "",
        Quotas = headers.GetValue(Quotas),
        IsPreferred = headers.GetValue(Preferred) is { } word ? word == "yes" : null,
        Seal = headers.GetValue(Seals.Header),
    };

    private static DateTimeOffset? ReadTime(string? text) =>
        uint.TryParse(text, NumberStyles.None, null, out uint time) && time > 0
            ? DateTimeOffset.FromUnixTimeSeconds(time)
            : null;

    private static PortUser? ReadUser(string text) =>
        text.Split('/') is [var kind, var address, var absence] && IPAddress.TryParse(address, out IPAddress? parsed) &&
        int.TryParse(absence, NumberStyles.None, null, out int seconds)
            ? new PortUser(parsed.ToString(), kind == "tls", TimeSpan.FromSeconds(seconds))
            : null;
}
