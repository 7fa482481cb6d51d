namespace Kv.Interop.Tests.Wire;

/// <summary>A call failed. A negative code means that it ended without a gRPC status.</summary>
public sealed class ApiException(int code, string detail) : Exception($"{code}: {detail}")
{
    public int Code => code;

    public string Detail => detail;
}
