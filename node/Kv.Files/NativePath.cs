using System.Runtime.InteropServices;
using System.Runtime.InteropServices.Marshalling;
using System.Text;
using Kv.Primitives;

namespace Kv.Files;

/// <summary>Passes a path to the kernel with the bytes that the user gave.</summary>
[CustomMarshaller(typeof(string), MarshalMode.ManagedToUnmanagedIn, typeof(NativePath))]
internal static class NativePath
{
    public static nint ConvertToUnmanaged(string path) => RawText.ToNative(Locate(path));

    public static void Free(nint path) => Marshal.FreeCoTaskMem(path);

    // Releases up to 10.3 replaced bytes that are not UTF-8. A member must still find a directory that they created.
    private static string Locate(string path)
    {
        int last = path.AsSpan().LastIndexOfAnyInRange('\uDC80', '\uDCFF');
        if (last < 0)
            return path;
        int end = path.IndexOf('/', last) is >= 0 and int slash ? slash : path.Length;
        ReadOnlySpan<byte> given = RawText.Encode(path.AsSpan(0, end)).Span;
        string replaced = Encoding.UTF8.GetString(given);
        return Directory.Exists(replaced) && PathCalls.Access([.. given, 0], mode: 0) != 0
            ? string.Concat(replaced, path.AsSpan(end))
            : path;
    }
}
