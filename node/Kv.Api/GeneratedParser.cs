using Google.Protobuf;

namespace Kv;

/// <summary>Runs a generated parser on bytes that may be malformed.</summary>
public static class GeneratedParser
{
    private static ReadOnlySpan<byte> Truncated => [0x0A, 1];

    /// <exception cref="InvalidProtocolBufferException">The bytes are not such a message.</exception>
    public static T ParseUntrusted<T>(this MessageParser<T> parser, ReadOnlySpan<byte> bytes)
        where T : IMessage<T>
    {
        try
        {
            return parser.ParseFrom(bytes);
        }
        catch (Exception fault) when (fault is IndexOutOfRangeException or ArgumentOutOfRangeException)
        {
            // Google.Protobuf 3.29 overflows on a nested length near 2^31. Its own exception has no public constructor,
            // so a truncated message provokes one.
            return parser.ParseFrom(Truncated);
        }
    }
}
