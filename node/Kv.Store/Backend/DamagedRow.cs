using System.Text;
using Google.Protobuf;
using Kv.Files;

namespace Kv.Store;

/// <summary>Creates the error for a corrupt row, with the file, bucket, key and remedy.</summary>
public static class DamagedRow
{
    private const int KeyBytesMax = 256;

    public static CorruptDataException Of(
        string path, StoreBucket bucket, ReadOnlySpan<byte> key, string finding) => new(
        DamagedPart.Database,
            $"{path}, bucket {Encoding.ASCII.GetString(StoreBuckets.Name(bucket))}, key {Text(key)}",
            finding,
            Remedy.ReplaceMember);

    internal static CorruptDataException Damage(
        this IBucketReader from, StoreBucket bucket, ReadOnlySpan<byte> key, string finding) =>
        Of(from.Path, bucket, key, finding);

    /// <summary>Parses a row's protobuf message, and reports a parse error as corruption.</summary>
    internal static T Parse<T>(
        MessageParser<T> parser,
        ReadOnlySpan<byte> message,
        IBucketReader from,
        StoreBucket bucket,
        ReadOnlySpan<byte> key)
        where T : IMessage<T>
    {
        try
        {
            return parser.ParseUntrusted(message);
        }
        catch (InvalidProtocolBufferException fault)
        {
            throw from.Damage(bucket, key, $"the value is not a valid {typeof(T).Name}: {fault.Message}");
        }
    }

    // Shows printable keys as text and other keys in hexadecimal.
    internal static string Text(ReadOnlySpan<byte> key) =>
        key.Length > KeyBytesMax ? $"{Text(key[..KeyBytesMax])}..."
        : !key.IsEmpty && key.IndexOfAnyExceptInRange((byte)'!', (byte)'~') < 0
            ? Encoding.ASCII.GetString(key)
            : $"0x{Convert.ToHexStringLower(key)}";
}
