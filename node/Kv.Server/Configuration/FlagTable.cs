using System.Collections.Frozen;
using System.Text;
using Kv.Primitives;

namespace Kv.Server.Configuration;

/// <summary>All of etcd's flags. Parsing, <c>--help</c>, the documentation and the environment variables all come from
/// this one list, so they cannot drift apart.</summary>
public static class FlagTable
{
    public const string EnvironmentPrefix = "ETCD_";

    private static readonly FrozenDictionary<string, Flag> ByName =
        FlagList.Rows.ToFrozenDictionary(flag => flag.Name, StringComparer.Ordinal);

    public static IReadOnlyList<Flag> All => FlagList.Rows;

    private static readonly FrozenDictionary<string, Flag> BySuccessor =
        FlagList.Rows.Where(flag => flag.State == FlagState.Former)
            .ToFrozenDictionary(flag => flag.Successor!, StringComparer.Ordinal);

    /// <summary>Returns the flag's etcd 3.5 predecessor, or null if it was not renamed.</summary>
    public static Flag? FormerOf(string name) => BySuccessor.GetValueOrDefault(name);

    public static Flag? Find(string name) => ByName.GetValueOrDefault(name);

    /// <summary>Suggests a known flag similar to the unknown <paramref name="name"/>.</summary>
    public static string? Nearest(string name)
    {
        const string Experimental = "experimental-";
        if (name.StartsWith(Experimental, StringComparison.Ordinal) && ByName.ContainsKey(name[Experimental.Length..]))
            return name[Experimental.Length..];

        IEnumerable<string> names = All.Where(flag => flag.State != FlagState.Removed).Select(flag => flag.Name);
        return Spelling.Nearest(name, names, editsMax: Math.Min(2, name.Length / 4));
    }

    public static string ToUsage()
    {
        var text = new StringBuilder();
        foreach (var group in All.Where(flag => flag.State != FlagState.Removed).GroupBy(flag => flag.Group))
        {
            text.Append('\n').Append(group.Key).Append(":\n");
            foreach (Flag flag in group)
            {
                text.Append("  --").Append(flag.Name).Append(" '").Append(flag.Default).Append("'\n    ");
                text.Append(flag.Description).Append(Remark(flag)).Append('\n');
            }
        }

        return text.ToString();
    }

    private static string Remark(Flag flag) =>
        flag.State == FlagState.Implemented ? "" : $" ({Status(flag)})";

    internal static string Status(Flag flag) => flag.State switch
    {
        FlagState.Implemented => "",
        FlagState.Ignored => $"no effect: {flag.Reason}",
        FlagState.Unsupported => "refused on a member without data",
        FlagState.Former => "renamed",
        FlagState.Gone => $"removed: {flag.Reason}",
        _ => "ignored, as in etcd",
    };
}
