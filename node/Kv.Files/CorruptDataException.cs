using System.Diagnostics.CodeAnalysis;
using Kv.Wire;

namespace Kv.Files;

/// <summary>Thrown when data on disk is invalid or incomplete. The error is fatal. <paramref name="place"/> names the
/// file and the offset or page. <paramref name="finding"/> describes the problem.</summary>
/// <param name="advice">What to do if the member cannot repair itself: a clause, or sentences.</param>
public sealed class CorruptDataException(DamagedPart part, string place, string finding, string advice = "")
    : Exception($"{place}: {Join(finding, advice)}"), IUnavailableFault
{
    public const string Refusal = "etcdserver: this member's data is damaged";

    public string ClientText => Refusal;

    public DamagedPart Part { get; } = part;

    /// <summary>File and offset, page or index.</summary>
    public string Place { get; } = place;

    /// <summary>A description of the problem, with the advice.</summary>
    public string Finding { get; } = Join(finding, advice);

    /// <summary>The message without the advice.</summary>
    public string Cause { get; } = $"{place}: {finding}";

    public string Advice { get; } = advice;

    /// <summary>Whether only the disk is known to be wrong, so that the page cache may still have the right bytes.
    /// </summary>
    public bool MayBeCached { get; init; }

    [DoesNotReturn]
    public static void Throw(DamagedPart part, string place, string finding, string advice = "") =>
        throw new CorruptDataException(part, place, finding, advice);

    private static string Join(string finding, string advice) =>
        advice.Length == 0 ? finding : $"{finding}{(char.IsUpper(advice[0]) ? '.' : ';')} {advice}";
}
