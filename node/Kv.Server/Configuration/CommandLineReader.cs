namespace Kv.Server.Configuration;

/// <summary>Parses arguments like Go's <c>flag</c> package: <c>-f v</c>, <c>--f v</c>, <c>--f=v</c>. A boolean flag
/// takes a value only after '='. Unlike Go, it continues after an error so that all errors are reported.</summary>
internal static class CommandLineReader
{
    /// <summary>Stops and returns false if help was requested.</summary>
    public static bool Read(IReadOnlyList<string> arguments, Settings settings)
    {
        for (int next = 0; next < arguments.Count;)
        {
            string argument = arguments[next++];
            if (argument.Length < 2 || argument[0] != '-')
            {
                settings.Faults.Add($"'{argument}' is not a valid flag");
                continue;
            }

            if (argument == "--")
                continue; // positional arguments after it are still rejected

            (string name, string? text) = Split(argument);
            if (name.Length == 0 || name[0] is '-' or '=')
                settings.Faults.Add($"bad flag syntax: {argument}");
            else if (FlagTable.Find(name) is { } flag)
                next += Give(settings, flag, text, arguments, next);
            else if (name is "help" or "h")
                return false;
            else
                next += Refuse(settings, name, text, arguments, next);
        }

        return true;
    }

    /// <summary>The arguments for the log, without the values of secret flags.</summary>
    public static IEnumerable<string> HideSecrets(IEnumerable<string> arguments)
    {
        Flag? awaitsValue = null;
        foreach (string argument in arguments)
        {
            (string name, string? text) = argument.StartsWith('-') ? Split(argument) : ("", null);
            Flag? secret = FlagTable.Find(name) is { IsSecret: true } flag ? flag : null;
            yield return awaitsValue?.Show(argument)
                ?? (secret is null || text is null ? argument : $"--{name}={secret.Show(text)}");
            awaitsValue = text is null ? secret : null;
        }
    }

    private static (string Name, string? Text) Split(string argument)
    {
        string body = argument.StartsWith("--", StringComparison.Ordinal) ? argument[2..] : argument[1..];
        int equals = body.IndexOf('=');
        return equals <= 0 ? (body, null) : (body[..equals], body[(equals + 1)..]);
    }

    /// <summary>Sets the flag and returns the number of extra arguments consumed.</summary>
    private static int Give(Settings settings, Flag flag, string? text, IReadOnlyList<string> arguments, int next)
    {
        int used = 0;
        if (text is null && flag.Kind == FlagKind.Switch)
        {
            text = "true";
        }
        else if (text is null && next < arguments.Count)
        {
            text = arguments[next];
            used = 1;
        }

        if (text is null)
            settings.Faults.Add($"flag needs an argument: -{flag.Name}");
        else
            settings.Give(flag, text, SettingOrigin.CommandLine);
        return used;
    }

    /// <summary>Reports an unknown flag. The next argument is probably its value, so it is skipped to avoid a
    /// misleading second error.</summary>
    private static int Refuse(
        Settings settings, string name, string? text, IReadOnlyList<string> arguments, int next)
    {
        string hint = FlagTable.Nearest(name) is { } nearest ? $" (did you mean --{nearest}?)" : "";
        settings.Faults.Add($"flag provided but not defined: -{name}{hint}");
        return text is null && next < arguments.Count && !arguments[next].StartsWith('-') ? 1 : 0;
    }
}
