using System.Diagnostics.CodeAnalysis;
using Kv.Wire;

namespace Kv.Files;

/// <summary>Thrown when data on disk is invalid or incomplete. The error is fatal. <paramref name="place"/> names the
/// file and the offset or page. <paramref name="finding"/> describes the problem and any remedy.</summary>
public sealed class CorruptDataException(string place, string finding)
    : Exception($"{place}: {finding}"), IUnavailableFault
{
    public const string Refusal = "etcdserver: this member's data is damaged";

    public string ClientText => Refusal;

    /// <summary>File and offset, page or index.</summary>
    public string Place { get; } = place;

    /// <summary>A description of the problem.</summary>
    public string Finding { get; } = finding;

    /// <summary>Whether only the disk is known to be wrong, so that the page cache may still have the right bytes.
    /// </summary>
    public bool MayBeCached { get; init; }

    [DoesNotReturn]
    public static void Throw(string place, string finding) => throw new CorruptDataException(place, finding);
}
