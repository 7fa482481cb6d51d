using System.Globalization;
using Microsoft.Extensions.Logging;
using YamlDotNet.Core;

namespace Kv.Server.Configuration;

/// <summary>Reads a YAML file whose keys are flag names. As in etcd, a list can be a YAML sequence or a comma-separated
/// string, and the TLS settings are in two nested sections.
/// <code>
/// name: m1
/// listen-client-urls: http://127.0.0.1:2379
/// log-outputs: [stderr, /var/log/node.log]
/// peer-transport-security:
///   cert-file: /etc/peer.crt          is --peer-cert-file
/// </code></summary>
internal sealed class FileReader(string path, Settings settings)
{
    private const string ClientSection = "client-transport-security";
    private const string PeerSection = "peer-transport-security";
    private const string DiscoverySection = "discovery-config";
    private const string SocketSection = "socket-options";

    /// <summary>Reads all settings from the text in <paramref name="yaml"/>.</summary>
    public void Read(string yaml)
    {
        try
        {
            YamlValue? root = new YamlValueReader(yaml).Read();
            if (root is YamlValue.Mapping mapping)
                ReadSection(mapping, "");
            else if (root is { IsNull: false })
                settings.Faults.Add($"{Place(root.Line)}: expected a YAML mapping of flag names to values");
        }
        catch (YamlException fault)
        {
            // The error spans from the start of a token to where scanning stopped. For a quote or a colon that is
            // missing, the start is the useful end.
            bool isUnfinished = fault.Message.Contains("quoted scalar", StringComparison.Ordinal)
                || fault.Message.Contains("simple key", StringComparison.Ordinal);
            settings.Faults.Add($"{Place((isUnfinished ? fault.Start : fault.End).Line)}: {fault.Message}");
        }
    }

    private void ReadSection(YamlValue.Mapping mapping, string section)
    {
        // As in etcd, keys are not case-sensitive.
        foreach (var pairs in mapping.Pairs.GroupBy(pair => pair.Key.Value.ToLowerInvariant()))
        {
            foreach ((YamlValue.Text earlier, _) in pairs.SkipLast(1))
                Warn("configuration key is set again later; the last value applies", earlier);
            (YamlValue.Text key, YamlValue value) = pairs.Last();
            if (value.IsNull)
                continue;
            if ((section, pairs.Key, value) is (DiscoverySection, "client", YamlValue.Mapping client))
                ReadSection(client, section);
            else if (section.Length > 0 && !BelongsTo(section, pairs.Key))
                Ignore(FlagName(section, pairs.Key), key);
            else if (section.Length > 0 || !IsSection(pairs.Key))
                ReadKey(FlagName(section, pairs.Key), key, value);
            else if (value is YamlValue.Mapping nested)
                ReadSection(nested, pairs.Key);
            else
                settings.Faults.Add($"{Place(key.Line)}: {pairs.Key} must be a mapping");
        }
    }

    private void ReadKey(string name, YamlValue.Text key, YamlValue value)
    {
        if (FlagTable.Find(name) is not { Name: not ("version" or "config-file") } flag)
        {
            WarnOfUnknown(name, key);
        }
        else if (ToText(flag, value) is not { } text)
        {
            settings.Faults.Add($"{Place(value.Line)}: {flag.Name} must be a single value or a list");
        }
        else if (!MeansDefault(flag, text))
        {
            settings.Give(flag, text, SettingOrigin.File, Place(value.Line));
        }
    }

    private void Ignore(string name, YamlValue.Text key)
    {
        if ((FlagTable.Find(name) ?? FlagTable.Find(key.Value.ToLowerInvariant())) is { } flag)
            Warn($"configuration key is ignored in this section; set {flag.Name} at the top level instead", key);
        else
            WarnOfUnknown(name, key);
    }

    private void WarnOfUnknown(string name, YamlValue.Text key)
    {
        string? nearest = FlagTable.Nearest(name);
        Warn("unrecognized configuration key is ignored", key, nearest == name ? null : nearest);
    }

    // etcd ignores all other keys of a section, so a file that works with etcd can have any value for them.
    private static bool BelongsTo(string section, string key) => section switch
    {
        SocketSection => key is "reuse-port" or "reuse-address",
        DiscoverySection => FlagName(section, key) is "discovery-endpoints" or "discovery-token"
            or "discovery-dial-timeout" or "discovery-request-timeout" or "discovery-keepalive-time"
            or "discovery-keepalive-timeout",
        _ => key is "cert-file" or "key-file" or "client-cert-file" or "client-key-file" or "client-cert-auth"
            or "trusted-ca-file" or "auto-tls" or "allowed-cn" or "allowed-hostname" or "skip-client-san-verification",
    };

    private static bool IsSection(string key) =>
        key is ClientSection or PeerSection or DiscoverySection or SocketSection;

    private static bool MeansDefault(Flag flag, string text) => text.Length == 0
        ? flag.Kind == FlagKind.Urls || flag.Choices.Count > 0
        : (flag.Name, text) is ("self-signed-cert-validity", "0");

    /// <summary>The value as it would be written on the command line, or null if it is nested.</summary>
    private static string? ToText(Flag flag, YamlValue value) => (value, flag.Kind) switch
    {
        (YamlValue.Text text, FlagKind.Switch) => text.Value.ToLowerInvariant() switch
        {
            "y" or "yes" or "on" => "true",
            "n" or "no" or "off" => "false",
            _ => text.Value,
        },
        (YamlValue.Text text, FlagKind.Number or FlagKind.Count) => ToInteger(text.Value) ?? text.Value,

        // A duration without a unit is in nanoseconds. Go's JSON decoder reads it that way, so etcd configuration files
        // use this form.
        (YamlValue.Text text, FlagKind.Duration) => ToInteger(text.Value) is { } number ? $"{number}ns" : text.Value,
        (YamlValue.Text text, _) => text.Value,
        (YamlValue.Sequence list, _) when list.Items.All(item => item is YamlValue.Text) =>
            string.Join(',', list.Items.Cast<YamlValue.Text>().Select(item => item.Value)),
        _ => null,
    };

    // Helm writes large numbers with an exponent, such as 8.589934592e+09.
    private static string? ToInteger(string text)
    {
        string digits = text.Replace("_", "", StringComparison.Ordinal);
        if (FlagText.TryParseInteger(digits, out Int128 integer))
            return integer.ToString(CultureInfo.InvariantCulture);
        bool isNumber = decimal.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal number);
        return isNumber && decimal.IsInteger(number) ? number.ToString("0", CultureInfo.InvariantCulture) : null;
    }

    private static string FlagName(string section, string key) => (section, key) switch
    {
        ("", "experimental-snapshot-catch-up-entries") => "experimental-snapshot-catchup-entries",
        ("", _) => key,
        (ClientSection, "allowed-cn" or "allowed-hostname") => $"client-cert-{key}",
        (ClientSection, _) => key,
        (PeerSection, "allowed-cn" or "allowed-hostname") => $"peer-cert-{key}",
        (PeerSection, _) => $"peer-{key}",
        (SocketSection, _) => $"socket-{key}",
        _ => key.StartsWith("discovery-", StringComparison.Ordinal) ? key : $"discovery-{key}",
    };

    private void Warn(string message, YamlValue.Text key, string? nearest = null)
    {
        List<KeyValuePair<string, object?>> fields = [new("key", key.Value), new("at", Place(key.Line))];
        if (nearest is not null)
        {
            fields.Add(new("did-you-mean", nearest));
            settings.Hints.Add($"{Place(key.Line)}: unknown key \"{key.Value}\" (did you mean {nearest}?)");
        }

        settings.Notices.Add(new(LogLevel.Warning, message, fields));
    }

    private string Place(long line) => string.Create(CultureInfo.InvariantCulture, $"{path}:{line}");
}
