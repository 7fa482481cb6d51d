namespace Kv.Store;

public static class AnswerSize
{
    /// <summary>The maximum array size, minus room for a response's framing.</summary>
    public const long BytesMax = int.MaxValue - (64 << 10);
}
