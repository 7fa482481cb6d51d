using Kv.Ctl.Formats;
using Kv.Store;

namespace Kv.Tools.DataFiles;

/// <summary>The output of the <c>hashkv</c> command.</summary>
internal static class HistoryHashTable
{
    public static ResultTable Of(KeyValueHash hash) => new(
        [
            new("hash", "Hash", "hash"), new("hash revision", "Hash revision", "hashRevision"),
            new("compact revision", "Compact revision", "compactRevision"),
        ],
        [[new(hash.Hash), new(hash.Revision), new(hash.CompactRevision)]]);
}
