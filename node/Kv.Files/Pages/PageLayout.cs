namespace Kv.Files.Pages;

/// <summary>bbolt's page format. Numbers are little-endian.
/// <code>
/// page      0         8       10      12         16
///           | page id | flags | count | overflow | elements ... | keys and values ... |
///           overflow = the number of following pages that belong to this one
///
/// leaf element    | flags u32 | pos u32 | key bytes u32 | value bytes u32 |
/// branch element  | pos u32 | key bytes u32 | child page id u64 |
///           pos is relative to the start of the element; the value directly follows its key.
///
/// free list | header | ids ... |   a count of 0xFFFF means that the first id is the real count
///
/// bucket (the value of a leaf element with the bucket flag)
///           0              8          16
///           | root page id | sequence | if the root is 0: the bucket's only leaf, with a page header |
/// </code></summary>
internal static class PageLayout
{
    public const int FlagsOffset = 8;
    public const int CountOffset = 10;
    public const int OverflowOffset = 12;
    public const int HeaderBytes = 16;

    public const ushort BranchFlag = 0x01;
    public const ushort LeafFlag = 0x02;
    public const ushort MetaFlag = 0x04;
    public const ushort FreeListFlag = 0x10;

    /// <summary>The size of a leaf or branch element.</summary>
    public const int ElementBytes = 16;

    public const int LeafFlagsOffset = 0;
    public const int LeafPosOffset = 4;
    public const int LeafKeyBytesOffset = 8;
    public const int LeafValueBytesOffset = 12;

    public const int BranchPosOffset = 0;
    public const int BranchKeyBytesOffset = 4;
    public const int BranchChildOffset = 8;

    /// <summary>Flag of a leaf element that holds a bucket.</summary>
    public const uint BucketFlag = 0x01;

    public const int BucketHeaderBytes = 16;
    public const int BucketSequenceOffset = 8;

    public const int KeyBytesMax = 32768;
    public const int ValueBytesMax = int.MaxValue - 1;

    /// <summary>A free list count that means that the first element holds the real count.</summary>
    public const ushort CountElsewhere = 0xFFFF;

    /// <summary>Pages 0 and 1 are the two meta pages.</summary>
    public const ulong FirstDataPage = 2;

    public const int PageSizeMin = 1024;
    public const int PageSizeMax = 1024 << 14;

    /// <summary>Far deeper than any real tree. A descent beyond this depth indicates a cycle.</summary>
    public const int DepthMax = 24;

    /// <summary>The maximum depth of nested buckets. etcd uses one level.</summary>
    public const int NestingMax = 100;
}
