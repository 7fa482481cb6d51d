using System.Text;
using Kv.Interop.Tests.Matrix.Volumes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>Finds the pages and rows of a sound bbolt file. It follows the tree, because a search of the bytes would
/// also find the stale copies in free pages.</summary>
internal sealed class DatabaseMap
{
    private const int PageBytes = Inode.BlockBytes;
    private const int HeaderBytes = 16; // of a page, an element and a bucket alike
    private const int CountOffset = 10;
    private const int RootOffset = 32;
    private const int TransactionOffset = 64;

    private readonly byte[] _bytes;
    private readonly int _meta;
    private readonly HashSet<int> _used = [0, 1];
    private readonly List<int> _branches = [];
    private readonly List<Row> _rows = [];

    public DatabaseMap(Inode file)
    {
        _bytes = file.ReadUsed();
        _meta = Number(TransactionOffset) > Number(PageBytes + TransactionOffset) ? 0 : PageBytes;
        VisitPage(Number(_meta + RootOffset), "");
    }

    public Extent Meta => Page(_meta, RootOffset);

    public Extent OldMeta => Page(PageBytes - _meta, RootOffset);

    public Extent Root => Page(Number(_meta + RootOffset) * PageBytes, CountOffset);

    /// <summary>Its byte is in the number of the second child.</summary>
    public Extent Branch => Page(_branches[0], (2 * HeaderBytes) + 8);

    public Extent Free => Page(
        Enumerable.Range(0, (_bytes.Length / PageBytes) - 1).Except(_used).Last() * PageBytes, CountOffset);

    public bool Has(string text) => _rows.Any(row => IndexIn(row.Value, text) >= 0);

    public Extent LeafWith(string text) => Page(RowWith("key", text).PageOffset, CountOffset);

    public Extent BlockWith(string text) => Page(Text("key", text).Offset / PageBytes * PageBytes, PageBytes / 2);

    public Extent RevisionOf(string text) => WithLastByte(RowWith("key", text).Key with { Length = sizeof(long) });

    public Extent ValueOf(string bucket, string key) =>
        WithLastByte(_rows.First(row => row.Bucket == bucket && IndexIn(row.Key, key) == 0).Value);

    public Extent Text(string bucket, string text)
    {
        Extent value = RowWith(bucket, text).Value;
        return new Extent(value.Offset + IndexIn(value, text), text.Length);
    }

    private static Extent Page(int offset, int byteOffset) => new(offset, PageBytes, offset + byteOffset);

    private static Extent WithLastByte(Extent extent) => extent with { ByteOffset = extent.End - 1 };

    private Row RowWith(string bucket, string text) =>
        _rows.Last(row => row.Bucket == bucket && IndexIn(row.Value, text) >= 0);

    private int IndexIn(Extent extent, string text) =>
        _bytes.AsSpan(extent.Offset, extent.Length).IndexOf(Encoding.ASCII.GetBytes(text));

    private int Number(int offset) => BitConverter.ToInt32(_bytes, offset);

    private void VisitPage(int id, string bucket)
    {
        _used.UnionWith(Enumerable.Range(id, 1 + Number((id * PageBytes) + 12)));
        Visit(id * PageBytes, bucket);
    }

    private void Visit(int page, string bucket)
    {
        bool isBranch = _bytes[page + 8] == 1;
        if (isBranch && bucket == "key")
            _branches.Add(page);
        for (int index = 1; index <= BitConverter.ToUInt16(_bytes, page + CountOffset); index++)
        {
            int element = page + (index * HeaderBytes);
            if (isBranch)
            {
                VisitPage(Number(element + 8), bucket);
                continue;
            }

            var key = new Extent(element + Number(element + 4), Number(element + 8));
            string name = Encoding.ASCII.GetString(_bytes, key.Offset, key.Length);
            if (Number(element) == 0)
                _rows.Add(new Row(bucket, page, key, new Extent(key.End, Number(element + 12))));
            else if (Number(key.End) == 0)
                Visit(key.End + HeaderBytes, name); // a small bucket is inline
            else
                VisitPage(Number(key.End), name);
        }
    }

    private sealed record Row(string Bucket, int PageOffset, Extent Key, Extent Value);
}
