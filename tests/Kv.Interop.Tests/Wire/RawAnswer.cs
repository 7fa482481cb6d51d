namespace Kv.Interop.Tests.Wire;

/// <summary>The status and raw messages of a finished gRPC call.</summary>
public sealed record RawAnswer(int Code, string Detail, IReadOnlyList<byte[]> Messages)
{
    public bool Succeeded => Code == 0;
}
