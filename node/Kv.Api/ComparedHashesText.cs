using Kvoperator;

namespace Kv;

public static class ComparedHashesText
{
    /// <summary>Returns a text such as <c>at revision 12: demo-0=123, demo-1=unknown</c>.</summary>
    /// <param name="nameOf">Gets a member's ID.</param>
    public static string Describe(this ComparedHashes compared, Func<ulong, string> nameOf)
    {
        IEnumerable<string> hashes = compared.Members.Select(each =>
            $"{nameOf(each.MemberId)}={(each.HasHash ? $"{each.Hash}" : "unknown")}{(each.IsCopy ? " (a copy)" : "")}");
        return $"at revision {compared.Revision}: {string.Join(", ", hashes)}";
    }
}
