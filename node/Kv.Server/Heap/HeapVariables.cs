using System.Collections;
using System.Globalization;

namespace Kv.Server.Heap;

/// <summary>The environment variables with which a user gives the runtime a limit for the heap.</summary>
internal sealed class HeapVariables(IDictionary environment)
{
    /// <summary>Whether any variable sets a limit. The runtime treats a value of zero as no limit.</summary>
    public bool SetsLimit => Read().Any(variable => ParseNumber(variable.Value) > 0);

    /// <summary>The variables whose value is no hexadecimal number, such as "256MiB". The runtime ignores them without
    /// any message.</summary>
    public IEnumerable<(string Name, string Value)> Ignored =>
        Read().Where(variable => variable.Value.Length > 0 && ParseNumber(variable.Value) is null);

    private static ulong? ParseNumber(string text)
    {
        string digits = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase) ? text[2..] : text;
        bool isNumber =
            ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong number);
        return isNumber ? number : null;
    }

    // The limit has variants whose names end in Percent, SOH and so on.
    private static bool IsLimit(string name) =>
        name.StartsWith("DOTNET_GCHeapHardLimit", StringComparison.Ordinal) || name == "DOTNET_GCTotalPhysicalMemory";

    private IEnumerable<(string Name, string Value)> Read() =>
        environment.Keys.Cast<string>().Where(IsLimit).Select(name => (name, environment[name] as string ?? ""));
}
