using System.Buffers;
using System.Text;
using Kv.Wire;

namespace Kv.Store;

/// <summary>Reads and writes the <c>etcdserverpb.InternalRaftRequest</c> envelope of a log entry without parsing the
/// request inside:
/// <code>
/// | tag, length | the client's request | tag 100, length | header: 1 id, 2 user name, 3 auth revision |
/// </code>
/// A client's request is thus copied only once, from the connection into the entry.</summary>
public readonly ref struct LoggedRequest
{
    public const int PutField = 4;
    public const int DeleteRangeField = 5;
    public const int TxnField = 6;

    private const int IdField = 1;
    private const int V2Field = 2;
    private const int HeaderField = 100;
    private const int HeaderIdField = 1;
    private const int HeaderUserField = 2;
    private const int HeaderAuthRevisionField = 3;
    private const int LengthDelimited = 2;
    private const int WireTypeBits = 3;

    private LoggedRequest(Header header, int field, ReadOnlySpan<byte> body)
    {
        Id = header.Id;
        RepeatsId = header.RepeatsId;
        UserName = header.UserName;
        AuthRevision = header.AuthRevision;
        Field = field;
        Body = body;
    }

    public ulong Id { get; }

    /// <summary>Whether the ID also stands outside the header. kv-node so marks the requests that no client has
    /// made: the expiry of a lease, and a compaction that frees space. See also <see cref="ArchivedRules"/>.</summary>
    public bool RepeatsId { get; }

    /// <summary>The user name in UTF-8; empty for an unauthenticated request.</summary>
    public ReadOnlySpan<byte> UserName { get; }

    public ulong AuthRevision { get; }

    /// <summary>The request's field number in InternalRaftRequest. Zero if there is no v3 request, as in the v2 entries
    /// of etcd 3.5 and older.</summary>
    public int Field { get; }

    /// <summary>The encoded request.</summary>
    public ReadOnlySpan<byte> Body { get; }

    /// <summary>Wraps a request in the envelope. The entry is the only allocation.</summary>
    public static byte[] Encode(
        int field, in ReadOnlySequence<byte> body, ulong id, string userName = "", ulong authRevision = 0)
    {
        int bodyBytes = checked((int)body.Length);
        int userBytes = Encoding.UTF8.GetByteCount(userName);
        int headerBytes = 1 + Varint.Size(id) + ProtoWriter.SizeOfBytes(userBytes)
            + ProtoWriter.SizeOfNumber(unchecked((long)authRevision));
        byte[] entry = GC.AllocateUninitializedArray<byte>(SizeOf(field, bodyBytes) + SizeOf(HeaderField, headerBytes));
        var writer = new ProtoWriter(entry);
        writer.Begin(field, bodyBytes);
        body.CopyTo(writer.Take(bodyBytes));
        writer.Begin(HeaderField, headerBytes);
        writer.ExplicitNumber(HeaderIdField, id);
        if (userBytes > 0)
        {
            writer.Begin(HeaderUserField, userBytes);
            Encoding.UTF8.GetBytes(userName, writer.Take(userBytes));
        }

        writer.Number(HeaderAuthRevisionField, unchecked((long)authRevision));
        Invariant.Require(writer.Written == entry.Length);
        return entry;
    }

    /// <summary>The position of the request in an entry created by <see cref="Encode"/>. The field number must be below
    /// 16.</summary>
    public static Range BodyRangeOf(ReadOnlySpan<byte> entry)
    {
        int start = 1 + Varint.Read(entry[1..], out ulong length);
        return start..(start + (int)length);
    }

    /// <summary>Returns <see cref="Field"/> from the first byte if possible. That works for key-value entries, which
    /// begin with their request.</summary>
    public static int FieldOf(ReadOnlySpan<byte> entry)
    {
        const int FirstRequestField = 3;
        const int WireTypeMask = (1 << WireTypeBits) - 1;
        const int ContinuationBit = 0x80;
        if (entry.IsEmpty)
            return 0;
        int tag = entry[0];
        int field = tag >> WireTypeBits;
        if ((tag & ContinuationBit) == 0 && (tag & WireTypeMask) == LengthDelimited && field >= FirstRequestField)
            return field;
        return TryParse(entry, out LoggedRequest request) ? request.Field : 0;
    }

    /// <summary>Returns false if the entry is not an InternalRaftRequest. It is then either a v2 request or corrupt.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> entry, out LoggedRequest request)
    {
        var header = default(Header);
        int field = 0;
        ReadOnlySpan<byte> body = default;
        bool isHeaderSound = true;
        var reader = new ProtoReader(entry);
        while (reader.MoveNext())
        {
            switch (reader.Field)
            {
                case IdField:
                    (header.Id, header.RepeatsId) = (unchecked((ulong)reader.Int64()), true);
                    break;
                case HeaderField:
                    isHeaderSound = TryParseHeader(reader.Span(), ref header);
                    break;
                default:
                    field = reader.Field;
                    body = reader.Span();
                    break;
            }
        }

        request = new LoggedRequest(header, field == V2Field ? 0 : field, body);
        return !reader.IsMalformed && isHeaderSound;
    }

    private static bool TryParseHeader(ReadOnlySpan<byte> message, ref Header header)
    {
        var reader = new ProtoReader(message);
        while (reader.MoveNext())
        {
            switch (reader.Field)
            {
                case HeaderIdField:
                    header.Id = unchecked((ulong)reader.Int64());
                    break;
                case HeaderUserField:
                    header.UserName = reader.Span();
                    break;
                case HeaderAuthRevisionField:
                    header.AuthRevision = unchecked((ulong)reader.Int64());
                    break;
            }
        }

        return !reader.IsMalformed;
    }

    private static int SizeOf(int field, int length) =>
        Varint.Size((ulong)field << WireTypeBits) + Varint.Size((ulong)length) + length;

    private ref struct Header
    {
        public ulong Id;
        public bool RepeatsId;
        public ReadOnlySpan<byte> UserName;
        public ulong AuthRevision;
    }
}
