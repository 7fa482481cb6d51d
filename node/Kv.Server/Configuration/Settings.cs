using Kv.Primitives;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>The source of a setting, which determines the wording of its error messages.</summary>
internal enum SettingOrigin
{
    CommandLine,
    Environment,
    File,
}

/// <summary>A message to log once logging has been set up.</summary>
public sealed record ConfigurationNotice(
    LogLevel Level, string Message, IReadOnlyList<KeyValuePair<string, object?>> Fields)
{
    public ConfigurationNotice(LogLevel level, string message, string key = "", string value = "")
        : this(level, message, key.Length == 0 ? [] : [new(key, value)])
    {
    }
}

/// <summary>The value given for each flag, and all errors found. Errors are collected instead of thrown, so the user
/// sees all of them at once.</summary>
internal sealed class Settings
{
    private readonly Dictionary<string, string> _given = [with(StringComparer.Ordinal)];
    private readonly HashSet<string> _faulty = [with(StringComparer.Ordinal)];

    // "FILE:LINE" of each setting that comes from a file.
    private readonly Dictionary<string, string> _places = [with(StringComparer.Ordinal)];

    public bool IsFromFile { get; private set; }

    public List<string> Faults { get; } = [];

    public List<ConfigurationNotice> Notices { get; } = [];

    /// <summary>Printed with the faults, which they may explain, but not faults themselves.</summary>
    public List<string> Hints { get; } = [];

    public bool IsGiven(string name) => _given.ContainsKey(name);

    /// <summary>Whether the flag was set under its current or its former name.</summary>
    public bool IsGivenByAnyName(string name) =>
        IsGiven(name) || (FlagTable.FormerOf(name) is { } former && IsGiven(former.Name));

    /// <summary>Whether all of these flags parsed successfully. Rules that involve an unparsable flag are skipped.
    /// </summary>
    public bool AreValid(params ReadOnlySpan<string> names)
    {
        foreach (string name in names)
        {
            if (_faulty.Contains(name))
                return false;
        }

        return true;
    }

    /// <summary>Stores a flag's value, or records an error if it is invalid. If a flag is repeated, the last value
    /// wins.</summary>
    public void Give(Flag flag, string text, SettingOrigin origin, string? place = null)
    {
        if (FlagText.FindError(flag, text) is not { } fault)
        {
            _given[flag.Name] = flag.Kind == FlagKind.Urls && text.Length == 0 ? flag.Default : text;
            if (place is not null)
                _places[flag.Successor ?? flag.Name] = place;
            return;
        }

        // Current etcd does not know these variables and keys, so it accepts any value for them.
        if (flag.State == FlagState.Removed || (flag.State == FlagState.Gone && origin != SettingOrigin.CommandLine))
        {
            Notices.Add(FlagNotices.NoLongerSupported(flag));
            return;
        }

        _faulty.Add(flag.Name);
        string shown = flag.Show(text);
        Faults.Add(origin switch
        {
            SettingOrigin.CommandLine when flag.Kind == FlagKind.Switch =>
                $"invalid boolean value \"{shown}\" for -{flag.Name}: {fault}",
            SettingOrigin.CommandLine => $"invalid value \"{shown}\" for flag -{flag.Name}: {fault}",
            SettingOrigin.Environment => $"invalid value \"{shown}\" for {flag.EnvironmentName}: {fault}",
            _ => $"{place}: invalid value \"{shown}\" for {flag.Name}: {fault}",
        });
    }

    /// <summary>Discards all values, because a configuration file replaces flags and environment variables.</summary>
    public void BeginFile()
    {
        _given.Clear();
        IsFromFile = true;
    }

    /// <summary>Sets a value that is derived from other settings.</summary>
    public void Set(string name, string text) => _given[name] = text;

    /// <summary>Overrides the given value, with a warning.</summary>
    public void Replace(string name, string text)
    {
        Notices.Add(new(
            LogLevel.Warning, $"adjusted the value of --{name}", [new("given", Text(name)), new("used", text)]));
        Set(name, text);
    }

    /// <summary>Adds faults in one setting, with its line if it comes from a file.</summary>
    public void AddFaults(string name, params IEnumerable<string> faults) =>
        Faults.AddRange(faults.Select(fault => WithPlace(name, fault)));

    /// <summary>Adds a fault, and keeps rules that depend on the setting from reporting more.</summary>
    public void Reject(string name, string fault)
    {
        _faulty.Add(name);
        Faults.Add($"--{name}: {fault}");
    }

    /// <summary>All faults. Those that begin with a flag's name get the line on which the file sets it.</summary>
    public IEnumerable<string> LocatedFaults() => Faults.Select(fault =>
        fault is ['-', '-', .. string rest] ? WithPlace(rest.Split(' ', ':', ',', '[', '=')[0], fault) : fault);

    public bool IsDefault(string name) => FlagText.AreEqual(Row(name), Text(name), Row(name).Default);

    public string Text(string name) =>
        _given.GetValueOrDefault(name)
        ?? (FlagTable.FormerOf(name) is { } former ? _given.GetValueOrDefault(former.Name) : null)
        ?? Row(name).Default;

    public bool Switch(string name) => FlagText.ToSwitch(Text(name));

    public long Integer(string name) => FlagText.ToInteger(Text(name));

    /// <summary>Reads a count, clamped to int.MaxValue, which in practice means unlimited.</summary>
    public int Count(string name) => (int)Math.Min(Integer(name), int.MaxValue);

    public TimeSpan Duration(string name) => FlagText.ToDuration(Text(name));

    public IReadOnlyList<NodeUrl> Urls(string name) => FlagText.ToUrls(Text(name));

    public IReadOnlyList<string> List(string name) => FlagText.ToList(Text(name));

    /// <summary>The flags that were given something other than their default.</summary>
    public IEnumerable<Flag> Changed() =>
        FlagTable.All.Where(flag =>
            _given.TryGetValue(flag.Name, out string? text) && !FlagText.AreEqual(flag, text, flag.Default));

    private string WithPlace(string name, string fault) =>
        _places.TryGetValue(name, out string? place) ? $"{place}: {fault}" : fault;

    private static Flag Row(string name)
    {
        var flag = FlagTable.Find(name);
        Invariant.Require(flag is not null);
        return flag;
    }
}
