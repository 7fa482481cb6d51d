using System.Text.RegularExpressions;

namespace Kv.Plugin.Screens;

/// <summary>Prints a plan as a short list. Each line of a plan begins with one of the labels "Result", "Lost", "Kept",
/// "Compared", "Next" and "Warning", followed by a colon.</summary>
internal static partial class PlanList
{
    public static string[] ItemsOf(string plan) =>
        plan.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    public static void Write(Screen screen, string plan)
    {
        foreach (string item in ItemsOf(plan))
            screen.Item(item, ToneOf(item));
    }

    // A sentence without a label may describe a loss, so it is shown like one.
    private static Tone ToneOf(string item) => Label().Match(item).Groups[1].Value switch
    {
        "Result" => Tone.Strong,
        "Kept" or "Compared" or "Next" => Tone.Plain,
        "Warning" => Tone.Warning,
        _ => Tone.Bad,
    };

    [GeneratedRegex("^(Result|Lost|Kept|Compared|Next|Warning): ")]
    private static partial Regex Label();
}
