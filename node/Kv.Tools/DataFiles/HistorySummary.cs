using System.Runtime.InteropServices;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Store;
using Kv.Wire;

namespace Kv.Tools.DataFiles;

/// <summary>Sums up the rows of the key bucket, which arrive in the order of the file. Checksums can be joined without
/// the data, so only a note of each row has to be sorted.</summary>
internal sealed class HistorySummary : IRowLoader
{
    private const int NameField = 1; // of mvccpb.KeyValue

    private readonly List<Row> _rows = [];
    private readonly Dictionary<byte[], Change> _newest = [with(KeyComparer.Instance)];

    public ReadOnlySpan<byte> Bucket => "key"u8;

    public long LastRevision { get; private set; }

    public long LiveKeyCount => _newest.Values.Count(static change => !change.IsDelete);

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint term)
    {
        if (!Revision.TryDecode(key, out Revision revision, out bool isDelete) || !TryReadName(value, out var name))
        {
            throw new CorruptDataException(
                DamagedPart.Other, $"bucket key, row {Convert.ToHexString(key)}", "the row is invalid");
        }

        _rows.Add(new Row(revision, Crc32C.Append(Crc32C.Compute(key), value), key.Length + value.Length));
        LastRevision = Math.Max(LastRevision, revision.Main);
        if (name.IsEmpty)
            return; // a placeholder row written by restore --bump-revision

        ref Change newest = ref CollectionsMarshal.GetValueRefOrAddDefault(
            _newest.GetAlternateLookup<ReadOnlySpan<byte>>(), name, out bool isKnown);
        if (!isKnown || revision > newest.Revision)
            newest = new Change(revision, isDelete);
    }

    /// <summary>Continues a checksum with all keys and values, in the order of the keys.</summary>
    public uint AppendTo(uint hash)
    {
        _rows.Sort();
        foreach ((_, uint checksum, int bytes) in _rows)
            hash = Crc32C.Join(hash, checksum, bytes);
        return hash;
    }

    private static bool TryReadName(ReadOnlySpan<byte> value, out ReadOnlySpan<byte> name)
    {
        name = default;
        var reader = new ProtoReader(value);
        while (reader.MoveNext())
        {
            if (reader.Field == NameField)
                name = reader.Span();
        }

        return !reader.IsMalformed;
    }

    private readonly record struct Change(Revision Revision, bool IsDelete);

    private readonly record struct Row(Revision Revision, uint Checksum, int Bytes) : IComparable<Row>
    {
        public int CompareTo(Row other) => Revision.CompareTo(other.Revision);
    }
}
