using System.Runtime.InteropServices;
using System.Text;

namespace Kv.Interop.Tests.Frames;

/// <summary>Decodes the header blocks of one HTTP/2 connection with nghttp2. It must see every block, in order, because
/// a block can refer to earlier ones.</summary>
internal sealed unsafe partial class HeaderDecoder : IDisposable
{
    private const string Library = "libnghttp2.so.14";
    private const int IsFinal = 1;
    private const int HasField = 2;

    private readonly nint _inflater;

    public HeaderDecoder() => Assert.Equal(0, Create(out _inflater));

    /// <returns>The fields in their order, each as <c>name: value</c>.</returns>
    public List<string> Decode(ReadOnlySpan<byte> block)
    {
        List<string> fields = [];
        fixed (byte* start = block)
        {
            int flags = 0;
            for (nint used = 0; (flags & IsFinal) == 0;)
            {
                nint count = Inflate(_inflater, out Field field, out flags, start + used, block.Length - used, 1);
                Assert.True(count >= 0 && flags != 0, "The header block is malformed.");
                used += count;
                if ((flags & HasField) != 0)
                    fields.Add($"{Text(field.Name, field.NameBytes)}: {Text(field.Value, field.ValueBytes)}".TrimEnd());
            }
        }

        Assert.Equal(0, EndBlock(_inflater));
        return fields;
    }

    public void Dispose() => Delete(_inflater);

    private static string Text(byte* start, nint bytes) =>
        Encoding.Latin1.GetString(new ReadOnlySpan<byte>(start, (int)bytes));

    [LibraryImport(Library, EntryPoint = "nghttp2_hd_inflate_new")]
    private static partial int Create(out nint inflater);

    [LibraryImport(Library, EntryPoint = "nghttp2_hd_inflate_hd2")]
    private static partial nint Inflate(
        nint inflater, out Field field, out int flags, byte* input, nint inputBytes, int isWhole);

    [LibraryImport(Library, EntryPoint = "nghttp2_hd_inflate_end_headers")]
    private static partial int EndBlock(nint inflater);

    [LibraryImport(Library, EntryPoint = "nghttp2_hd_inflate_del")]
    private static partial void Delete(nint inflater);

    [StructLayout(LayoutKind.Sequential)]
    private struct Field
    {
        public byte* Name;
        public byte* Value;
        public nint NameBytes;
        public nint ValueBytes;
        public byte Flags;
    }
}
