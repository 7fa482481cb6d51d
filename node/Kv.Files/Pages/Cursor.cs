using System.Runtime.CompilerServices;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>Iterates over a bucket in key order, in either direction. It is a mutable struct to avoid allocation: pass
/// it by reference and do not store it in a readonly field. It keeps the path from the root, so a step within a leaf
/// reads no other page.</summary>
public unsafe struct Cursor
{
    private readonly Bucket _bucket;
    private Path _path;
    private Page _leaf;
    private ReadAhead _ahead;
    private int _depth; // depth of the leaf; -1 if not positioned
    private int _index; // index within the leaf

    internal Cursor(Bucket bucket)
    {
        _bucket = bucket;
        _depth = -1;
    }

    public readonly ReadOnlySpan<byte> Key => CurrentLeaf().LeafKey(_index);

    /// <summary>The current value. For a nested bucket, this is its header and any inline contents.</summary>
    public readonly ReadOnlySpan<byte> Value => CurrentLeaf().LeafValue(_index);

    /// <summary>Whether the current key names a nested bucket.</summary>
    public readonly bool IsBucket => CurrentLeaf().IsBucket(_index);

    /// <summary>Whether this is the last key of a leaf that has room for more elements than it counts. Writers leave no
    /// such room, so a damaged count may hide the next keys.</summary>
    public readonly bool MayHideNext =>
        _index == _leaf.Count - 1 && _leaf.KeyOffset(0) != (ulong)(HeaderBytes + (_leaf.Count * ElementBytes));

    /// <summary>Opens the nested bucket at the current key.</summary>
    public readonly Bucket OpenBucket()
    {
        var leaf = CurrentLeaf();
        Invariant.Require(leaf.IsBucket(_index));
        return _bucket.Open(leaf, _index);
    }

    public bool SeekFirst()
    {
        Descend(_bucket.RootPage(), depth: 0, toLast: false);
        return _index < _leaf.Count || Next();
    }

    public bool SeekLast()
    {
        Descend(_bucket.RootPage(), depth: 0, toLast: true);
        return _index >= 0 || Previous();
    }

    /// <summary>Moves to the first key that is greater than or equal to <paramref name="key"/>.</summary>
    public bool Seek(ReadOnlySpan<byte> key)
    {
        var page = _bucket.RootPage();
        int depth = 0;
        while (!page.IsLeaf)
        {
            int index = page.SearchBranch(key);
            page = Enter(page, depth++, index);
        }

        _leaf = page;
        _depth = depth;
        _index = page.SearchLeaf(key, out _);
        return _index < page.Count || Next();
    }

    /// <summary>Moves to the next key. After the last key, returns false and leaves the cursor unpositioned.</summary>
    public bool Next()
    {
        if (_depth < 0)
            return false;

        _index++;
        while (_index >= _leaf.Count)
        {
            if (!StepLeaf(by: 1))
                return false;
        }

        return true;
    }

    /// <summary>Moves to the previous key. Before the first key, returns false and leaves the cursor unpositioned.
    /// </summary>
    public bool Previous()
    {
        if (_depth < 0)
            return false;

        _index--;
        while (_index < 0)
        {
            if (!StepLeaf(by: -1))
                return false;
        }

        return true;
    }

    private bool StepLeaf(int by)
    {
        int depth = _depth - 1;
        while (depth >= 0)
        {
            ref var frame = ref _path[depth];
            int index = frame.Index + by;
            if (index >= 0 && index < frame.Page.Count)
            {
                Descend(Enter(frame.Page, depth, index), depth + 1, toLast: by < 0);
                if (by > 0)
                    _ahead.OnChild(_bucket.State, _path[_depth - 1].Page, _path[_depth - 1].Index, _leaf);
                return true;
            }

            depth--;
        }

        _depth = -1;
        return false;
    }

    private void Descend(Page page, int depth, bool toLast)
    {
        while (!page.IsLeaf)
        {
            if (page.Count == 0)
                _bucket.State.ThrowCorrupt(page.Id, "the branch page has no children");
            page = Enter(page, depth++, toLast ? page.Count - 1 : 0);
        }

        _leaf = page;
        _depth = depth;
        _index = toLast ? page.Count - 1 : 0;
    }

    private Page Enter(Page branch, int depth, int index)
    {
        if (depth == DepthMax)
            _bucket.State.ThrowCorrupt(branch.Id, "the B+tree contains a cycle");
        _path[depth] = new Frame(branch, index);
        return _bucket.State.GetPage(branch.Child(index));
    }

    private readonly Page CurrentLeaf()
    {
        Invariant.Require(_depth >= 0);
        return _leaf;
    }

    private readonly struct Frame(Page page, int index)
    {
        public readonly Page Page = page;
        public readonly int Index = index;
    }

    [InlineArray(DepthMax)]
    private struct Path
    {
        private Frame _first;
    }
}
