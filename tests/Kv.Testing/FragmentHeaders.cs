using Etcdserverpb;

namespace Kv.Testing;

/// <summary>A deliberate difference from etcd, which gives all fragments of a watch response the same header.</summary>
public static class FragmentHeaders
{
    /// <summary>Turns responses recorded from etcd into those expected from kv-node, where a fragment's revision is one
    /// below the next event.</summary>
    public static IReadOnlyList<WatchResponse> Lower(IEnumerable<WatchResponse> recorded)
    {
        WatchResponse[] responses = [.. recorded];
        for (int index = 0; index < responses.Length; index++)
        {
            if (responses[index].Fragment)
                responses[index].Header.Revision = responses[index + 1].Events[0].Kv.ModRevision - 1;
        }

        return responses;
    }
}
