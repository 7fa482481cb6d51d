using Kv.Primitives;

namespace Kv.Ctl.Parsing;

/// <summary>Flags and positional arguments, parsed by the rules of Go's pflag package. System.CommandLine cannot be
/// used: it takes the key in <c>get --prefix true</c> for the flag's value, and unknown flags for keys.</summary>
internal sealed class Arguments
{
    private readonly Dictionary<Flag, string> _values = [];

    public Arguments(IReadOnlyList<Flag> flags, IEnumerable<string> commandLine)
    {
        var rest = new Queue<string>(commandLine);
        List<string> words = [];
        while (rest.TryDequeue(out string? word))
        {
            if (SeparatorIndex is not null || word is not ['-', _, ..])
                words.Add(word);
            else if (word == "--")
                SeparatorIndex = words.Count;
            else if (word[1] == '-')
                ReadLong(flags, word, rest);
            else
                ReadShort(flags, word[1..], rest);
        }

        Words = [.. words];
    }

    /// <summary>The positional arguments.</summary>
    public string[] Words { get; }

    /// <summary>The number of positional arguments before "--", or null if there is no such separator.</summary>
    public int? SeparatorIndex { get; }

    public bool Has(Flag flag) => _values.ContainsKey(flag);

    public string Text(Flag flag) => _values.GetValueOrDefault(flag, flag.Default);

    public bool IsOn(Flag flag) => ToBoolean(Text(flag)) ?? false;

    public long Number(Flag flag) => Text(flag).Length == 0 ? 0 : GoNumber.Parse(Text(flag), radix: 0);

    public TimeSpan Duration(Flag flag) => GoDuration.TryParse(Text(flag), out TimeSpan value) ? value : default;

    public bool TrySet(Flag flag, string value, out string? fault)
    {
        fault = FindFault(flag.Kind, value);
        if (fault is not null)
        {
            fault = $"invalid argument {GoString.Quote(value)} for \"{flag.Spelling}\" flag: {fault}";
            return false;
        }

        _values[flag] = flag.Kind == FlagKind.Strings && Has(flag) ? $"{_values[flag]},{value}" : value;
        return true;
    }

    private static string? FindFault(FlagKind kind, string value) => kind switch
    {
        FlagKind.Switch when ToBoolean(value) is null =>
            $"strconv.ParseBool: parsing {GoString.Quote(value)}: invalid syntax",
        FlagKind.Number => GoNumber.FindFault(value, radix: 0, isSigned: true, out _),
        FlagKind.Duration when !GoDuration.TryParse(value, out _) => GoDuration.TryParse(value + "s", out _)
            ? $"time: missing unit in duration {GoString.Quote(value)}"
            : $"time: invalid duration {GoString.Quote(value)}",
        _ => null,
    };

    private static bool? ToBoolean(string text) => text switch
    {
        "1" or "t" or "T" or "true" or "True" or "TRUE" => true,
        "0" or "f" or "F" or "false" or "False" or "FALSE" => false,
        _ => null,
    };

    private void ReadLong(IReadOnlyList<Flag> flags, string word, Queue<string> rest)
    {
        if (word[2] is '-' or '=')
            throw Invalid($"bad flag syntax: {word}");
        string[] parts = word[2..].Split('=', 2);
        Flag flag = flags.FirstOrDefault(each => each.Name == parts[0]) ?? throw Invalid($"unknown flag: --{parts[0]}");
        if (parts is [_, string value])
            Set(flag, value);
        else
            Set(flag, flag.Kind == FlagKind.Switch ? "true" : TakeValue(rest, word));
    }

    private void ReadShort(IReadOnlyList<Flag> flags, string letters, Queue<string> rest)
    {
        for (; letters.Length > 0; letters = letters[1..])
        {
            string place = $"'{letters[0]}' in -{letters}";
            Flag flag = flags.FirstOrDefault(each => each.Letter == letters[0])
                ?? throw Invalid($"unknown shorthand flag: {place}");
            string? value = letters switch
            {
                [_, '=', _, ..] => letters[2..],
                _ when flag.Kind == FlagKind.Switch => null,
                [_] => TakeValue(rest, place),
                _ => letters[1..],
            };
            Set(flag, value ?? "true");
            if (value is not null)
                return;
        }
    }

    private void Set(Flag flag, string value)
    {
        if (!TrySet(flag, value, out string? fault))
            throw Invalid(fault!);
    }

    private static string TakeValue(Queue<string> rest, string place) =>
        rest.TryDequeue(out string? value) ? value : throw Invalid($"flag needs an argument: {place}");

    private static CommandException Invalid(string message) => new(ExitCode.Error, message);
}
