using Kv.Files.Log;
using Kv.Raft;

namespace Kv.Node.Tests;

/// <summary>Shorthands on product types that only tests need.</summary>
internal static class TestExtensions
{
    public static ulong LastTerm(this LogContents log) => log.Entries.Count > 0 ? log.Entries[^1].Term : log.From.Term;

    extension(ConfState)
    {
        public static ConfState OfVoters(params IEnumerable<NodeId> voters) =>
            ConfState.Empty with { Voters = [.. voters.Order()] };
    }
}
