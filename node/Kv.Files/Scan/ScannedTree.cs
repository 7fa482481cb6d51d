using System.Collections;
using Kv.Files.Pages;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Scan;

/// <summary>Receives a key and the digest of its value.</summary>
public delegate void DigestVisitor(ReadOnlySpan<byte> key, ReadOnlySpan<byte> digest);

/// <summary>The tree of a file that a <see cref="PageScan"/> has read. It has passed the checks of
/// <see cref="Verifier"/>.</summary>
public sealed class ScannedTree
{
    private readonly string _name;
    private readonly ulong _root;
    private readonly OutlineStore _outlines;
    private readonly BitArray _accounted;

    private ScannedTree(string name, PageId root, OutlineStore outlines, ScanLog log, BitArray accounted) =>
        (_name, _root, _outlines, Log, _accounted) = (name, root.Value, outlines, log, accounted);

    /// <summary>Has room for a visitor's own notes.</summary>
    public ScanLog Log { get; }

    /// <summary>Visits the values of a top-level bucket in order. A missing bucket has none.</summary>
    public void Visit(ReadOnlySpan<byte> bucket, DigestVisitor visitor) => Visit(OutlineOf(_root), bucket, visitor);

    /// <param name="unused">The pages that the free list accounts for; null if the file has none.</param>
    internal static ScannedTree Check(
        string name, PageId root, OutlineStore outlines, ScanLog log, BitArray? unused)
    {
        var tree = new ScannedTree(name, root, outlines, log, unused ?? new BitArray(outlines.PageCount));
        tree.CheckPage(root.Value, depth: 0, nesting: 0, KeyRange.All);
        for (int page = (int)FirstDataPage; unused is not null && page < outlines.PageCount; page++)
        {
            if (!unused[page])
                tree.Damaged((ulong)page, "the page is neither in use nor free");
        }

        return tree;
    }

    private void CheckPage(ulong page, int depth, int nesting, KeyRange range)
    {
        ReadOnlySpan<byte> stored = OutlineOf(page);
        if (stored.IsEmpty)
            Damaged(page, "the page is out of range, or its header is invalid");
        if (depth > DepthMax || nesting > NestingMax)
            Damaged(page, "the B+tree is too deep");
        var outline = new OutlineReader(stored);
        for (int own = (int)page; own < (int)page + outline.PageCount; own++)
        {
            if (_accounted[own])
                Damaged((ulong)own, "the page is referenced twice, or is in use but listed as free");
            _accounted[own] = true;
        }

        CheckElements(page, outline, depth, nesting, range);
    }

    private void CheckElements(ulong page, OutlineReader outline, int depth, int nesting, KeyRange range)
    {
        if (outline.Kind == OutlineKind.Fault)
            Damaged(page, outline.Fault);
        var children = new List<(byte[] Key, ulong Page)>();
        while (outline.MoveNext())
        {
            if (!range.Contains(outline.Key))
                Damaged(page, "an element belongs under another branch");
            if (outline.Element == ElementKind.Child)
                children.Add((outline.Key.ToArray(), outline.Page));
            else if (outline.Element == ElementKind.Bucket)
                CheckPage(outline.Page, depth: 0, nesting + 1, KeyRange.All);
            else if (outline.Element == ElementKind.Inline)
                CheckElements(page, new OutlineReader(outline.Bytes), depth: 0, nesting + 1, KeyRange.All);
        }

        for (int index = 0; index < children.Count; index++)
        {
            KeyRange below = index > 0 ? range.From(children[index].Key) : range;
            if (index + 1 < children.Count)
                below = below.To(children[index + 1].Key);
            CheckPage(children[index].Page, depth + 1, nesting, below);
        }
    }

    /// <param name="bucket">The bucket to look for; empty once it has been entered.</param>
    private void Visit(ReadOnlySpan<byte> page, ReadOnlySpan<byte> bucket, DigestVisitor visitor)
    {
        var outline = new OutlineReader(page);
        while (outline.MoveNext())
        {
            if (outline.Element == ElementKind.Child)
                Visit(OutlineOf(outline.Page), bucket, visitor);
            else if (outline.Element == ElementKind.Digest && bucket.IsEmpty)
                visitor(outline.Key, outline.Bytes);
            else if (outline.Element != ElementKind.Digest && outline.Key.SequenceEqual(bucket))
                Visit(outline.Element == ElementKind.Inline ? outline.Bytes : OutlineOf(outline.Page), [], visitor);
        }
    }

    private ReadOnlySpan<byte> OutlineOf(ulong page) => _outlines.Read(page);

    private void Damaged(ulong page, string finding) =>
        CorruptDataException.Throw(DamagedPart.Other, $"{_name}, page {page}", finding);
}
