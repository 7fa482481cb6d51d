namespace Kv.Telemetry;

/// <summary>Parses the <c>name=value,name2=value2</c> lists in OpenTelemetry's environment variables. Special
/// characters are percent-encoded, such as <c>%2C</c> for a comma.</summary>
internal static class OtelPairs
{
    private const string NameSigns = "!#$%&'*+-.^_`|~"; // RFC 9110 §5.6.2

    /// <summary>Parses a list. Errors give a pair's position instead of its content, which may be secret.</summary>
    public static IReadOnlyList<KeyValuePair<string, string>> Read(
        string variable, string text, Action<string> fault)
    {
        var pairs = new List<KeyValuePair<string, string>>();
        foreach ((int index, string pair) in text.Split(',').Index())
        {
            if (pair.Trim().Length == 0)
                continue;
            int equal = pair.IndexOf('=', StringComparison.Ordinal);
            string name = equal < 0 ? "" : Uri.UnescapeDataString(pair[..equal].Trim());
            if (name.Length == 0 || name.Any(letter => char.IsWhiteSpace(letter) || char.IsControl(letter)))
                fault($"{variable}: item {index + 1} is not of the form name=value");
            else
                pairs.Add(new(name, Uri.UnescapeDataString(pair[(equal + 1)..].Trim())));
        }

        return pairs;
    }

    /// <summary>Validates a list of HTTP headers. The exporter percent-decodes the list before splitting it, so a value
    /// cannot contain a comma.</summary>
    public static void CheckHeaders(string variable, string text, Action<string> fault)
    {
        foreach ((int index, (string name, string value)) in Read(variable, text, fault).Index())
        {
            bool isSound = name.All(letter => char.IsAsciiLetterOrDigit(letter) || NameSigns.Contains(letter))
                && value.All(letter => letter is >= ' ' and <= '~' and not ',');
            if (!isSound)
                fault($"{variable}: item {index + 1} is not a valid HTTP header");
        }
    }
}
