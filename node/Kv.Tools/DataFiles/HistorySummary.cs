using Google.Protobuf;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Store;

namespace Kv.Tools.DataFiles;

/// <summary>Sums up the rows of the key bucket, which arrive in the order of the file. Checksums can be joined without
/// the data, so only a note of each row has to be sorted.</summary>
internal sealed class HistorySummary : IRowLoader
{
    private readonly List<(Revision Revision, uint Checksum, int Bytes)> _rows = [];
    private readonly Dictionary<ByteString, (Revision Revision, bool IsDelete)> _newest = [];

    public ReadOnlySpan<byte> Bucket => "key"u8;

    public long LastRevision { get; private set; }

    public long LiveKeyCount => _newest.Values.Count(static row => !row.IsDelete);

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint term)
    {
        if (!Revision.TryDecode(key, out Revision revision, out bool isDelete) || ReadName(value) is not { } name)
        {
            throw new CorruptDataException(
                DamagedPart.Other, $"bucket key, row {Convert.ToHexString(key)}", "the row is invalid");
        }

        _rows.Add((revision, Crc32C.Append(Crc32C.Compute(key), value), key.Length + value.Length));
        LastRevision = Math.Max(LastRevision, revision.Main);
        if (name.IsEmpty)
            return; // a placeholder row written by restore --bump-revision

        if (!_newest.TryGetValue(name, out var known) || revision > known.Revision)
            _newest[name] = (revision, isDelete);
    }

    /// <summary>Continues a checksum with all keys and values, in the order of the keys.</summary>
    public uint AppendTo(uint hash)
    {
        _rows.Sort(static (left, right) => left.Revision.CompareTo(right.Revision));
        foreach ((_, uint checksum, int bytes) in _rows)
            hash = Crc32C.Join(hash, checksum, bytes);
        return hash;
    }

    private static ByteString? ReadName(ReadOnlySpan<byte> value)
    {
        try
        {
            return Mvccpb.KeyValue.Parser.ParseUntrusted(value).Key;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }
}
