using System.CommandLine;

namespace Kv.Benchmarks.Options;

internal static class NumberOption
{
    public static Option<int> Number(
        string name, int value, string description, int least = 0, int most = int.MaxValue) => new(name)
        {
            Description = description,
            DefaultValueFactory = _ => value,
            CustomParser = given =>
            {
                if (!int.TryParse(given.Tokens[0].Value, out int number) || number < least || number > most)
                    given.AddError($"{name} must be a number from {least} to {most}.");
                return number;
            },
        };
}
