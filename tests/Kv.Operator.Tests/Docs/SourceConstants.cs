using System.Globalization;
using System.Text.RegularExpressions;

namespace Kv.Operator.Tests.Docs;

/// <summary>Reads the values of constants from source text, because this project does not reference every assembly
/// and most constants are private. A duration is returned in seconds, and a size in bytes.</summary>
/// <param name="readFiles">Returns the text of each source file with the given name, which has no extension.</param>
internal sealed partial class SourceConstants(Func<string, IEnumerable<string>> readFiles)
{
    /// <summary>Multiplies the factors of a product such as <c>PlanTimeouts.SwitchDeadline * 4</c>. Each factor is an
    /// integer, or has the form <c>File.Member</c>. If the member's value is a longer expression,
    /// <c>File.Member#2</c> selects the second literal in that expression.</summary>
    /// <exception cref="FormatException">A constant is missing, is ambiguous or has an unknown form.</exception>
    public decimal Evaluate(string product)
    {
        decimal result = 1;
        foreach (string factor in product.Split(" * "))
            result *= factor.All(char.IsAsciiDigit) ? ParseNumber(factor) : Read(factor);
        return result;
    }

    private decimal Read(string name)
    {
        Match parts = ConstantName().Match(name);
        if (!parts.Success)
            throw new FormatException($"'{name}' does not have the form File.Member.");

        string member = parts.Groups["member"].Value;
        string expression = FindExpression(parts.Groups["file"].Value, member);
        MatchCollection literals = Literal().Matches(expression);
        if (parts.Groups["position"].Success)
        {
            int position = int.Parse(parts.Groups["position"].Value, CultureInfo.InvariantCulture);
            if (position > literals.Count)
                throw new FormatException($"{name} is missing, because '{expression}' has too few literals.");
            return ValueOf(literals[position - 1], member);
        }

        if (literals.Count != 1 || literals[0].Value != expression)
            throw new FormatException($"{name} is '{expression}', which is not a single literal.");
        return ValueOf(literals[0], member);
    }

    /// <summary>Finds the only value that a file gives to a member, in a declaration, a property's default, an
    /// expression body or an assignment.</summary>
    private string FindExpression(string file, string member)
    {
        // The name can be followed by the end of an indexer's key, by accessors, or by parameters. After an
        // arithmetic operator, the name is only an operand, even if the arrow of a switch arm follows it.
        string pattern = @"(?<![-+*/] )\b" + member + @"(""\]| \{ get;[^}]*\}|\([^()]*\))?\s*=>?\s+"
            + @"(?<expression>[^;}]+?)\s*(;|\}|,\n)";
        string[] expressions =
        [
            .. readFiles(file)
                .SelectMany(source => Regex.Matches(Comment().Replace(source, ""), pattern))
                .Select(match => match.Groups["expression"].Value),
        ];

        return expressions.Length switch
        {
            1 => expressions[0],
            0 => throw new FormatException($"{file}.{member} is missing: no {file}.cs gives it a value."),
            _ => throw new FormatException($"{file}.{member} is ambiguous: {string.Join("; ", expressions)}."),
        };
    }

    private static decimal ValueOf(Match literal, string member)
    {
        decimal number = ParseNumber(literal.Groups["number"].Value);
        if (literal.Groups["shift"].Success)
            return number * (1L << int.Parse(literal.Groups["shift"].Value, CultureInfo.InvariantCulture));

        // A plain integer has the unit that the member's name states, as in IdleMinutesMax.
        Group unit = literal.Groups["unit"].Success ? literal.Groups["unit"] : UnitInName().Match(member);
        return unit.Value switch
        {
            "Milliseconds" => number / 1000,
            "Minutes" => number * 60,
            "Hours" => number * 3600,
            "Days" => number * 86_400,
            "Mi" or "Mebibytes" => number * (1 << 20),
            "Gi" => number * (1 << 30),
            _ => number,
        };
    }

    private static decimal ParseNumber(string text) =>
        decimal.Parse(text.Replace("_", "", StringComparison.Ordinal), CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^(?<file>\w+)\.(?<member>\w+)(#(?<position>[1-9]))?$")]
    private static partial Regex ConstantName();

    [GeneratedRegex(
        @"TimeSpan\.From(?<unit>Milliseconds|Seconds|Minutes|Hours|Days)\((?<number>\d[\d_]*(\.\d+)?)\)"
        + @"|""(?<number>\d+)(?<unit>Mi|Gi)"""
        + @"|(?<![\w.])(?<number>\d[\d_]*)L?( << (?<shift>\d+))?(?![\w.])")]
    private static partial Regex Literal();

    [GeneratedRegex("Milliseconds|Minutes|Hours|Days|Mebibytes")]
    private static partial Regex UnitInName();

    [GeneratedRegex(@"(?m)(^| )//.*$")]
    private static partial Regex Comment();
}
