using System.Text.RegularExpressions;
using Kv.Primitives;
using Kv.Server.Configuration;
using YamlDotNet.Core;

namespace Kv.Server.Usage;

/// <summary>Parses the quotas, which have the form of a KvCluster's <c>spec.prefixQuotas</c>.
/// <code>
/// - { prefix: /tenant-a/, size: 1Gi }
/// - { prefix: /tenant-b/, size: 500Mi, historySize: 4Gi, mode: Warn }
/// </code></summary>
internal static partial class QuotaText
{
    public const int QuotasMax = 256;
    public const int LengthMax = 1 << 20;

    private const long BytesMax = 1L << 50;

    /// <returns>Sorted by prefix.</returns>
    /// <exception cref="FormatException">The message names the line and the fault.</exception>
    public static PrefixQuota[] Parse(string text)
    {
        if (text.Length > LengthMax)
            throw new FormatException($"the quotas have more than {LengthMax} characters");
        List<YamlValue> items = ReadItems(text);
        (PrefixQuota Quota, YamlValue At)[] sorted =
            [.. items.Select(each => (Read(each), each)).OrderBy(each => each.Item1.Prefix, StringComparer.Ordinal)];
        foreach (var (outer, (inner, at)) in sorted.Select(each => each.Quota).Zip(sorted.Skip(1)))
        {
            if (inner.Prefix == outer.Prefix)
                throw Fault(at, $"the prefix {inner.Prefix} has two quotas");
            if (inner.Prefix.StartsWith(outer.Prefix, StringComparison.Ordinal))
                throw Fault(at, $"the prefix {inner.Prefix} is inside {outer.Prefix}, but quotas cannot be nested");
        }

        return [.. sorted.Select(each => each.Quota)];
    }

    // Files that were joined have several documents.
    private static List<YamlValue> ReadItems(string text)
    {
        try
        {
            List<YamlValue> items = [];
            for (var reader = new YamlValueReader(text); reader.Read() is { } document;)
            {
                if (document is YamlValue.Sequence list && items.Count + list.Items.Count <= QuotasMax)
                    items.AddRange(list.Items);
                else if (!document.IsNull)
                    throw Fault(document, $"expected a list of at most {QuotasMax} quotas");
            }

            return items;
        }
        catch (YamlException fault)
        {
            throw new FormatException($"line {fault.End.Line}: {fault.Message}", fault);
        }
    }

    private static PrefixQuota Read(YamlValue item)
    {
        Dictionary<string, YamlValue.Text> fields = [];
        var mapping = item as YamlValue.Mapping ?? throw Fault(item, "expected prefix and size");
        foreach (var (name, value) in mapping.Pairs)
        {
            if (name.Value is not ("prefix" or "size" or "historySize" or "mode"))
                throw Fault(name, $"unknown field '{name.Value}'; use prefix, size, historySize and mode");
            if (value is not YamlValue.Text text || !fields.TryAdd(name.Value, text))
                throw Fault(name, $"{name.Value} must be given once, as a single value");
        }

        YamlValue.Text Required(string name) =>
            fields.GetValueOrDefault(name) ?? throw Fault(item, $"{name} is missing");
        string prefix = Required("prefix").Value;
        if (!Prefix().IsMatch(prefix))
        {
            throw Fault(
                Required("prefix"),
                $"the prefix '{prefix}' must end with one of / : . _ - and have at most 200 printable ASCII "
                + "characters, without spaces or wildcards");
        }

        long bytes = ReadSize(Required("size"));
        bool onlyWarns = fields.GetValueOrDefault("mode") switch
        {
            null or { Value: "Enforce" } => false,
            { Value: "Warn" } => true,
            var mode => throw Fault(mode, $"mode must be Enforce or Warn, not '{mode.Value}'"),
        };
        long historyBytes = fields.TryGetValue("historySize", out var history) ? ReadSize(history) : 2 * bytes;
        return new PrefixQuota(prefix, bytes, historyBytes, onlyWarns);
    }

    private static long ReadSize(YamlValue.Text text)
    {
        if (!Size().IsMatch(text.Value) || QuantityText.Parse(text.Value) is not { } bytes)
            throw Fault(text, $"'{text.Value}' must be a positive number with a unit, such as 500Mi or 1.5G");
        return (long)Math.Min(BytesMax, Math.Ceiling(bytes));
    }

    private static FormatException Fault(YamlValue at, string what) => new($"line {at.Line}: {what}");

    [GeneratedRegex(@"^[!-)+-~]{0,199}[/:._-]\z")]
    private static partial Regex Prefix();

    [GeneratedRegex(@"^(?=.*[1-9])(0|[1-9][0-9]{0,8})(\.[0-9]{1,9})?([kMGT]|[KMGT]i)\z")]
    private static partial Regex Size();
}
