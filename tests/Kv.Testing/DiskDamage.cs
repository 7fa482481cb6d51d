using System.Text;
using Kv.Files;

namespace Kv.Testing;

/// <summary>Changes a file behind its owner's back.</summary>
public static class DiskDamage
{
    /// <summary>Overwrites each occurrence of a text with another of the same length. There must be one.</summary>
    public static void Replace(IDisk disk, string path, string before, string after)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(after.Length, before.Length);
        using IFile file = disk.Open(path, FileAccessMode.ReadWrite);
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes);
        byte[] expected = Encoding.ASCII.GetBytes(before);
        int from = 0;
        while (bytes.AsSpan(from).IndexOf(expected) is >= 0 and var at)
        {
            file.Write(from + at, Encoding.ASCII.GetBytes(after));
            from += at + expected.Length;
        }

        file.Sync();
        if (from == 0)
            throw new InvalidOperationException($"\"{before}\" is not in {path}");
    }
}
