using System.Text.RegularExpressions;

namespace Kv.Interop.Tests.Ctl;

/// <summary>Every difference between the output of etcdctl 3.5.30 and ours, which follows 3.7. Each rule rewrites
/// the output of matching commands, on both sides, to what the versions have in common.</summary>
internal static class VersionDifferences
{
    private const string Everything = @"(?s)\A.*";

    private static readonly (string Reason, string Command, string Pattern, string Common)[] Rules =
    [
        ("3.7 draws tables with box characters", "table", "[┌┬┐├┼┤└┴┘]", "+"),
        ("3.7 draws tables with box characters", "table", "─", "-"),
        ("3.7 draws tables with box characters", "table", "│", "|"),
        ("3.7 has more columns", "endpoint (status|hashkv)", @"^\+[-+]+$", "RULE"),
        ("3.7 has more columns", "endpoint status",
            @"^((?:\|[^|\n]*){3})\|[^|\n]*(\|[^|\n]*)(?:\|[^|\n]*){3}((?:\|[^|\n]*){6})(?:\|[^|\n]*){2}\|$", "$1$2$3|"),
        ("3.7 has more columns", "endpoint status", @" \w*, SIZE, SIZE, \d+%, SIZE,(.*?) ?, , false$", " SIZE,$1"),
        ("3.7 has more columns", "endpoint hashkv", @"^(\S+, \d+), \d+$|^((?:\|[^|\n]*){2}\|)[^|\n]*\|$", "$1$2"),
        ("3.7 has more fields", "endpoint",
            @"^""(StorageVersion|DBSizeInUse|DBSizeQuota|Downgrade\w+|HashRevision)"" : .*\n", ""),
        ("3.7 has more fields", "endpoint",
            @",""(storageVersion|dbSizeQuota|hash_revision)"":[^,}]+|,""downgradeInfo"":\{\}", ""),
        ("etcdctl prints the term twice", "endpoint status", @"^(""RaftIndex"" : .*\n)""RaftTerm"" : .*\n", "$1"),
        ("3.7 omits a revision of 0", "fields", @"^""Revision"" : 0\n", ""),
        ("3.7 waits before it deletes a range", "del", @"^(Warning: Keys between|In etcd v3\.6,) .*\n", ""),
        ("3.7 prints the time taken", "defrag", @"\. took T", ""),
        ("3.7 prints the storage version", "snapshot save", @"^Server version .*\n", ""),
        ("3.7 names the argument", "snapshot save$", " <filename>", ""),
        ("3.7 says that a member is a learner", "member add", " as learner", ""),
        ("3.5 misspells a name", "member list.*--hex", "clientURLS", "clientURLs"),
        ("the time differs between any two runs", "endpoint health", @"\b[0-9.]+[mµ]?s\b", "T"),
        ("the time differs between any two runs", "lease timetolive", @"^""TTL"" : \d+", "TTL"),
        ("3.7 applies --hex to IDs", "fields.*--hex", @"^""(ClusterID|MemberID|Lease)"" : \w+", "$1"),
        ("3.5 exits with 0 after an unknown subcommand", "(alarm|endpoint) bogus", Everything, ""),
        ("3.5 opens the file before it refuses the format", "protobuf snapshot status .*nofile",
            @"(?s)\Aexit [14]\n.*", ""),
        ("3.5 crashes", "fields alarm disarm", Everything, ""),
        ("3.5 fails to encode the response", "protobuf lease revoke", @"(?s)\Aexit [04]\n.*", ""),
        ("3.5 calls the command deprecated", "snapshot status", @"^Deprecated: .*\n+", ""),
        ("3.5 prints a usage error twice", "", @"(?s)^(Error: [^\n]*\n)(.*)^\1", "$1$2"),
        ("the help texts are our own", "", @"(?s)^(NAME:|Usage:|[A-Z][^:\n]*\n\nUsage:).*?(?=^--- errors|\z)", ""),
    ];

    /// <param name="block">The command in the first line, then its exit code and output.</param>
    public static string Remove(string block)
    {
        string[] parts = block.Split('\n', 2);
        string output = Rules.Where(rule => Regex.IsMatch(parts[0], rule.Command)).Aggregate(
            parts[1], (text, rule) => Regex.Replace(text, rule.Pattern, rule.Common, RegexOptions.Multiline));
        return $"{parts[0]}\n{output.TrimEnd()}\n";
    }
}
