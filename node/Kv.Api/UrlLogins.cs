using System.Text.RegularExpressions;

namespace Kv;

/// <summary>Finds the user and password in a URL such as <c>https://user:password@host</c>. No client of ours sends
/// such a login, so it can be dropped before the URL reaches a message or a pod's arguments.</summary>
public static partial class UrlLogins
{
    public static bool AreIn(string text) => Login().IsMatch(text);

    public static string RemoveFrom(string text) => Login().Replace(text, "");

    [GeneratedRegex(@"(?<=https?://)[^/\s]*@", RegexOptions.IgnoreCase)]
    private static partial Regex Login();
}
