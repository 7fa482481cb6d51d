using System.Collections;

namespace Kv.Primitives;

/// <summary>The arguments and variables of this process, as <see cref="RawText"/>. The runtime replaces bytes that are
/// not valid UTF-8, so text with a replacement character is read again from the kernel.</summary>
public static class ProcessInput
{
    /// <summary>All arguments, starting with the name under which the program was started.</summary>
    public static string[] CommandLine() => Read("cmdline");

    /// <param name="decoded">The arguments that the runtime passed to <c>Main</c>.</param>
    public static string[] Arguments(string[] decoded) =>
        decoded.Any(HasLostBytes) ? CommandLine()[^decoded.Length..] : decoded;

    public static Dictionary<string, string> Variables() => Environment.GetEnvironmentVariables()
        .Cast<DictionaryEntry>()
        .ToDictionary(pair => (string)pair.Key, pair => Restore($"{pair.Key}=", pair.Value as string ?? ""));

    private static string Restore(string prefix, string value) => HasLostBytes(value)
        && Array.Find(Read("environ"), each => each.StartsWith(prefix, StringComparison.Ordinal)) is { } pair
            ? pair[prefix.Length..]
            : value;

    private static bool HasLostBytes(string text) => OperatingSystem.IsLinux() && text.Contains('\uFFFD');

    private static string[] Read(string name) =>
        RawText.Decode(File.ReadAllBytes($"/proc/self/{name}")).Split('\0')[..^1];
}
