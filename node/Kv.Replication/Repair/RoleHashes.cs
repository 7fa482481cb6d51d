using System.Buffers.Binary;
using System.Buffers.Text;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Authpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Store;

namespace Kv.Replication;

/// <summary>One role's part of the <see cref="AuthHashes"/>, which is computed once for each version of the role. The
/// hash of the names covers the text "KEY END" of each range, in Base64 and UTF-16, in the order of those texts. They
/// are encoded in small pieces, because as strings they would take several times the memory of the role.</summary>
internal sealed class RoleHashes
{
    // Base64 turns each group of three bytes into four characters.
    private const int GroupBytes = 3;
    private const int GroupLength = 4;
    private const int PieceGroups = 256;

    private static readonly ConditionalWeakTable<Role, RoleHashes> Known = [];
    private static readonly Comparer<ByteString> TextOrder = Comparer<ByteString>.Create(CompareAsText);

    private uint _names;
    private long _namesBytes;

    private RoleHashes(Role role)
    {
        string name = role.Name.ToStringUtf8();
        AddNumber(name.Length);
        AddText(name);
        var ranges = RolePermissions.RightsByRange(role)
            .OrderBy(static each => each.Key.Key, TextOrder).ThenBy(static each => each.Key.End, TextOrder);
        foreach (((ByteString key, ByteString end), KeyRights rights) in ranges)
        {
            AddNumber(Base64.GetMaxEncodedToUtf8Length(key.Length) + 1 + Base64.GetMaxEncodedToUtf8Length(end.Length));
            AddAsBase64(key.Span);
            AddText(" ");
            AddAsBase64(end.Span);
            Rights = AuthHashes.Append(Rights, (long)rights);
        }

        AddNumber(-1);
    }

    public uint Rights { get; }

    public static RoleHashes Of(Role role) => Known.GetValue(role, static role => new RoleHashes(role));

    public uint AppendNamesTo(uint hash) => Crc32C.Join(hash, _names, _namesBytes);

    // The texts first differ in the group that has the first different byte.
    private static int CompareAsText(ByteString left, ByteString right)
    {
        int start = left.Span.CommonPrefixLength(right.Span) / GroupBytes * GroupBytes;
        return string.CompareOrdinal(GroupOf(left), GroupOf(right));

        string GroupOf(ByteString bytes) =>
            Convert.ToBase64String(bytes.Span.Slice(start, Math.Min(GroupBytes, bytes.Length - start)));
    }

    private void AddAsBase64(ReadOnlySpan<byte> bytes)
    {
        Span<char> text = stackalloc char[PieceGroups * GroupLength];
        while (!bytes.IsEmpty)
        {
            int taken = Math.Min(bytes.Length, PieceGroups * GroupBytes);
            Invariant.Require(Convert.TryToBase64Chars(bytes[..taken], text, out int length));
            AddText(text[..length]);
            bytes = bytes[taken..];
        }
    }

    private void AddText(ReadOnlySpan<char> text) => Add(MemoryMarshal.AsBytes(text));

    private void AddNumber(long number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        Add(bytes);
    }

    private void Add(ReadOnlySpan<byte> bytes)
    {
        _names = Crc32C.Append(_names, bytes);
        _namesBytes += bytes.Length;
    }
}
