using System.Diagnostics.CodeAnalysis;

namespace Grpc.Core;

[Flags]
[SuppressMessage("Design", "CA1008:Enums should have zero value", Justification = "The public shape of gRPC for .NET.")]
public enum WriteFlags
{
    /// <summary>The message may be buffered and sent with the next one.</summary>
    BufferHint = 0x1,

    /// <summary>The message is sent uncompressed, even if the call uses compression.</summary>
    NoCompress = 0x2,
}

public class WriteOptions(WriteFlags flags = default)
{
    public static readonly WriteOptions Default = new();

    public WriteFlags Flags { get; } = flags;
}
