using System.Text;
using Kv.Store;

namespace Kv.Server.Audit;

/// <summary>The prefixes whose reads get a line in the audit log.</summary>
internal sealed class AuditedKeys(IEnumerable<string> prefixes)
{
    private readonly (byte[] Start, byte[] End)[] _ranges =
        [.. prefixes.Select(Encoding.UTF8.GetBytes).Select(each => (each, PrefixRule.EndOf(each)))];

    public bool Overlap(KeyRange keys)
    {
        foreach ((byte[] start, byte[] end) in _ranges)
        {
            bool overlaps = keys.IsSingle
                ? keys.Key.StartsWith(start)
                : keys.Key.SequenceCompareTo(end) < 0 && (keys.IsOpenEnded || keys.End.SequenceCompareTo(start) > 0);
            if (overlaps)
                return true;
        }

        return false;
    }

    public bool AreReadBy(KvRequest request)
    {
        if (_ranges.Length == 0)
            return false;
        var finder = new Finder(this);
        new KvOperations(path: null, finder).Visit(request.Kind, request.Body.Span);
        return finder.IsFound;
    }

    private sealed class Finder(AuditedKeys audited) : KvOperations.IVisitor
    {
        public bool IsFound { get; private set; }

        public void Visit(string operation, KeyRange keys, long lease) => IsFound |= audited.Overlap(keys);
    }
}
