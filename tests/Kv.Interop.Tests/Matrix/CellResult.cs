namespace Kv.Interop.Tests.Matrix;

internal enum Outcome
{
    /// <summary>A member gave a wrong answer.</summary>
    Wrong,

    /// <summary>A member answered without an acknowledged write, and no member answered correctly.</summary>
    Lost,

    /// <summary>No member serves, or one without a fault does not.</summary>
    ClusterDown,
    MemberDown,

    /// <summary>Every member answers correctly and takes writes. The damage may still be in its files.</summary>
    Healed,

    /// <summary>The same, but no call of the program met the fault.</summary>
    NotMet,

    /// <summary>The cell could not be set up.</summary>
    Error,
}

/// <summary>One line of a results file.</summary>
/// <param name="ServedUntilRestart">Whether all went well until the cell restarted the running members.</param>
/// <param name="Proof">The place of the fault, and the number of calls that met it.</param>
internal sealed record CellResult(string Cell, Outcome Outcome, bool ServedUntilRestart, string Proof, string Detail)
{
    public bool Serves => Outcome is Outcome.Healed or Outcome.NotMet;

    public bool IsDown => Outcome is Outcome.ClusterDown or Outcome.MemberDown;

    public static CellResult Parse(string line) =>
        line.Split('\t') is [var cell, var outcome, var served, var proof, var detail]
            ? new CellResult(cell, Enum.Parse<Outcome>(outcome), bool.Parse(served), proof, detail)
            : throw new InvalidDataException($"this is not a result: {line}");

    public override string ToString() =>
        $"{Cell}\t{Outcome}\t{ServedUntilRestart}\t{Proof}\t{Detail.ReplaceLineEndings(" ").Replace('\t', ' ')}";
}
