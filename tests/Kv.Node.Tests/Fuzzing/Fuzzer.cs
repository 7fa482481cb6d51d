using System.Diagnostics.CodeAnalysis;

namespace Kv.Node.Tests.Fuzzing;

/// <summary>Feeds mutated inputs to a target, and keeps those that reach new code to mutate them further.</summary>
internal sealed class Fuzzer(FuzzTarget target, int seed)
{
    private const int InputBytesMax = 4096;

    // Limits of signed and unsigned numbers, as bytes and as varints.
    private static readonly byte[][] Extremes =
    [
        [0], [1], [0x7F], [0x80], [0xFF], [0xFF, 0xFF, 0xFF, 0xFF], [0xFF, 0xFF, 0xFF, 0x7F], new byte[8],
        [0xFF, 0xFF, 0xFF, 0xFF, 0x07], [0x80, 0x80, 0x80, 0x80, 0x08],
        [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F],
        [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x01],
        [.. "null"u8], [.. "\\ud800"u8], [.. "1e999"u8], [.. "-1"u8], [.. "[]"u8], [.. "{}"u8], [.. "\"\""u8],
    ];

    private readonly Random _random = new(seed);
    private readonly Coverage _coverage = new();
    private readonly List<byte[]> _corpus = [.. target.Examples()];
    private readonly Dictionary<string, string> _findings = [];

    public long Runs { get; private set; }

    public long Accepted { get; private set; }

    /// <summary>The last run that took a new branch.</summary>
    public long LastGrowth { get; private set; }

    public int Branches => _coverage.Branches;

    /// <summary>The first input for each place that threw, in hexadecimal, with its exception.</summary>
    public IReadOnlyCollection<string> Findings => _findings.Values;

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Every exception is a finding, which fails the test at its end.")]
    public void Step()
    {
        byte[] input = Pick(_corpus);
        for (int changes = 1 << _random.Next(3); changes > 0; changes--)
            input = Mutate(input);
        int branches = Branches;
        Runs++;
        Coverage.Reset();
        try
        {
            Accepted += target.Accepts(input) ? 1 : 0;
            if (_coverage.HasGrown())
                _corpus.Add(input);
            LastGrowth = Branches > branches ? Runs : LastGrowth;
        }
        catch (Exception fault)
        {
            string place = string.Concat(fault.StackTrace!.Split('\n').Where(line => line.Contains("Kv.")).Take(2));
            _findings.TryAdd(place, $"{Convert.ToHexString(input)}\n{fault}");
        }
    }

    private byte[] Pick(IReadOnlyList<byte[]> choices) => choices[_random.Next(choices.Count)];

    // Replaces a part of the input. Most replacements keep its length, so that length prefixes stay right.
    private byte[] Mutate(byte[] input)
    {
        int at = _random.Next(input.Length + 1);
        byte old = at < input.Length ? input[at] : (byte)0;
        byte[] added = _random.Next(8) switch
        {
            0 => [(byte)(old ^ (1 << _random.Next(8)))],
            1 => [unchecked((byte)(old + _random.Next(-8, 9)))],
            2 or 3 => [(byte)_random.Next(256)],
            4 or 5 => Pick(Extremes),
            _ => PartOf(Pick(_corpus)),
        };
        int removed = _random.Next(8) switch
        {
            0 => 0,
            1 => _random.Next(1 << _random.Next(10)),
            _ => added.Length,
        };
        byte[] mutated = [.. input.AsSpan(0, at), .. added, .. input.AsSpan(Math.Min(input.Length, at + removed))];
        return mutated.Length <= InputBytesMax ? mutated : input;
    }

    private byte[] PartOf(byte[] other)
    {
        int from = _random.Next(other.Length + 1);
        return other[from..Math.Min(other.Length, from + _random.Next(1 << _random.Next(9)))];
    }
}
