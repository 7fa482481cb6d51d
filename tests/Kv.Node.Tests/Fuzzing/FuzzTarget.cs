namespace Kv.Node.Tests.Fuzzing;

/// <summary>A parser with the code that trusts its result.</summary>
/// <param name="Examples">Valid inputs, from which the fuzzer starts.</param>
/// <param name="Accepts">Returns false if the input is rejected cleanly. Any exception is a finding.</param>
internal sealed record FuzzTarget(Func<IEnumerable<byte[]>> Examples, Func<byte[], bool> Accepts)
{
    public static IReadOnlyDictionary<string, FuzzTarget> All { get; } = new Dictionary<string, FuzzTarget>
    {
        ["requests"] = StoreTargets.Requests,
        ["entries"] = StoreTargets.Entries,
        ["page-file"] = StoreTargets.PageFile,
        ["json"] = WireTargets.Json,
        ["peer-stream"] = WireTargets.PeerStream,
        ["membership"] = WireTargets.Membership,
        ["log-bytes"] = LogTargets.Bytes,
        ["log-records"] = LogTargets.Records,
        ["snap-file"] = LogTargets.Snap,
        ["certificates"] = CertificateTargets.Chains,
    };

    /// <summary>Joins short items into one input, each behind a byte with its length.</summary>
    public static byte[] Join(IEnumerable<byte[]> items) =>
        [.. items.SelectMany(item => item.Prepend(checked((byte)item.Length)))];

    public static IEnumerable<byte[]> Split(byte[] input)
    {
        for (int at = 0; at < input.Length; at += 1 + input[at])
            yield return input[(at + 1)..Math.Min(input.Length, at + 1 + input[at])];
    }
}
