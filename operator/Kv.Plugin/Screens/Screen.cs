using System.Globalization;
using Kv.Operator.Problems;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Screens;

/// <summary>The styles of text, with their ANSI codes as values. These colors are legible on light and dark
/// backgrounds, and the output never relies on color alone.</summary>
internal enum Tone
{
    Plain = 0,
    Strong = 1,
    Bad = 31,
    Good = 32,
    Warning = 35,
}

/// <summary>Writes text that fits the terminal's width. Control characters are replaced, so that text from the cluster
/// cannot control the terminal.</summary>
internal sealed class Screen(TextWriter output, TextReader input, int width, bool hasColor)
{
    private const int LabelWidth = 12;
    private const int WidthMin = 40;

    public static Screen OfConsole() =>
        new(Console.Out, Console.In, Math.Max(ReadConsoleWidth(), WidthMin), ConsoleShowsColor());

    public void Line(string text = "", Tone tone = Tone.Plain, int indent = 0)
    {
        foreach (string line in Wrap(text, width - indent))
            output.WriteLine(new string(' ', indent) + Paint(line, tone));
    }

    /// <summary>Writes an item of a list. If the item takes several lines, all but the first are indented.</summary>
    public void Item(string text, Tone tone)
    {
        const string Indent = "  ";
        foreach ((int index, string line) in Wrap(text, width - Indent.Length).Index())
            output.WriteLine((index == 0 ? "" : Indent) + Paint(line, tone));
    }

    /// <summary>Writes a command in a form that can be pasted into a shell. A long command continues on the next line
    /// after a backslash.</summary>
    public void Command(string command)
    {
        const string Indent = "   ";
        const string GoesOn = " \\";
        string line = Indent;
        foreach (string word in Clean(command).Split(' '))
        {
            // The line is not broken once it has a quotation mark, because a backslash within quotes would not continue
            // the line.
            bool mayBreak = line != Indent && !line.Contains('\'');
            if (mayBreak && line.Length + 1 + word.Length + GoesOn.Length > width)
            {
                output.WriteLine(line + GoesOn);
                line = Indent;
            }

            line += $" {word}";
        }

        output.WriteLine(line);
    }

    /// <summary>Writes text unchanged, because it is meant for a file or another program.</summary>
    public void Raw(string text) => output.WriteLine(text);

    /// <summary>Writes a line to the standard error, where it does not disturb a script that reads the output.
    /// </summary>
    public static void Note(string text) => Console.Error.WriteLine(Clean(text));

    public void Fact(string label, string text)
    {
        foreach ((int index, string line) in Wrap(text, width - LabelWidth).Index())
            output.WriteLine((index == 0 ? label : "").PadRight(LabelWidth) + line);
    }

    /// <summary>Writes a table. If the terminal is too narrow, columns are left out from the right, unless
    /// <paramref name="keepsAllColumns"/> is set.</summary>
    public void Table(string[] heads, IEnumerable<(string[] Cells, Tone Tone)> rows, bool keepsAllColumns = false)
    {
        (string[] Cells, Tone Tone)[] all =
            [(heads, Tone.Strong), .. rows.Select(row => (Array.ConvertAll(row.Cells, Clean), row.Tone))];
        int[] widths = [.. heads.Select((_, column) => all.Max(row => row.Cells[column].Length) + 2)];
        int count = heads.Length;
        while (!keepsAllColumns && count > 2 && widths[..count].Sum() - 2 > width)
            count--;
        foreach ((string[] cells, Tone tone) in all)
        {
            IEnumerable<string> padded = cells.Take(count).Select((cell, column) => cell.PadRight(widths[column]));
            output.WriteLine(Paint(string.Concat(padded).TrimEnd(), tone));
        }
    }

    /// <summary>Asks the user to confirm by typing the cluster's name, and throws if the user types anything
    /// else.</summary>
    public async Task ConfirmAsync(string name, CancellationToken cancellationToken)
    {
        await output.WriteAsync($"To go on, type the cluster's name ({name}): ", CancellationToken.None);
        string? typed = await Task.Run(input.ReadLine, cancellationToken).WaitAsync(cancellationToken);
        if (Console.IsInputRedirected || typed is null)
            await output.WriteLineAsync(CancellationToken.None);
        if (typed?.Trim() == name)
            return;
        throw new PluginException(typed is null
            ? "nothing was changed, because there was no answer. In a script, add --yes"
            : $"nothing was changed, because the answer was not {name}");
    }

    public static string Bytes(long? bytes)
    {
        if (bytes is not { } count)
            return "-";
        int unit = count < 1024 ? 0 : (int)(long.Log2(count) / 10);
        double value = count / Math.Pow(1024, unit);
        return value.ToString(unit == 0 || value >= 100 ? "0" : "0.0", CultureInfo.InvariantCulture) +
            (unit == 0 ? " B" : $" {"KMGTPE"[unit - 1]}iB");
    }

    public static string Count(long? count) => count?.ToString("#,0", CultureInfo.InvariantCulture) ?? "-";

    public static string Age(TimeSpan? age) => age?.TotalSeconds switch
    {
        null => "-",
        < 120 and var seconds => $"{Math.Max(0, (long)seconds)}s",
        < 7200 and var seconds => $"{(long)seconds / 60}m",
        < 172800 and var seconds => $"{(long)seconds / 3600}h",
        var seconds => $"{(long)seconds / 86400}d",
    };

    public static string Moment(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture) ?? "-";

    public static string Clean(string text) => PrintableText.Of(text);

    public static IEnumerable<string> Wrap(string text, int width)
    {
        string rest = Clean(text);
        while (rest.Length > width)
        {
            // A word that is longer than the line stays whole, so that the user can copy it.
            int end = rest.LastIndexOf(' ', width) is > 0 and var space ? space : rest.IndexOf(' ', width);
            if (end < 0)
                break;
            yield return rest[..end];
            rest = rest[(end + 1)..];
        }

        yield return rest;
    }

    private static int ReadConsoleWidth()
    {
        if (int.TryParse(Environment.GetEnvironmentVariable("COLUMNS"), out int columns))
            return columns;
        bool hasWidth = !Console.IsOutputRedirected && Console.WindowWidth > 0;
        return hasWidth ? Console.WindowWidth : int.MaxValue;
    }

    private static bool ConsoleShowsColor()
    {
        bool isTurnedOff = !string.IsNullOrEmpty(Environment.GetEnvironmentVariable("NO_COLOR"));
        if (Console.IsOutputRedirected || isTurnedOff || Environment.GetEnvironmentVariable("TERM") == "dumb")
            return false;

        // On Windows, only Windows Terminal, which sets WT_SESSION, understands color codes without further setup.
        return !OperatingSystem.IsWindows() || Environment.GetEnvironmentVariable("WT_SESSION") is not null;
    }

    private string Paint(string text, Tone tone) =>
        hasColor && tone != Tone.Plain ? $"\e[{(int)tone}m{text}\e[0m" : text;
}
