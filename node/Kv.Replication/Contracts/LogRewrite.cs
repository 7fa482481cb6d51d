using Kv.Files.Log;

namespace Kv.Replication;

/// <summary>The contents of a WAL that replaces a damaged one. Each lane adds its part, and passes the object on.
/// </summary>
/// <param name="applied">The index of the new WAL's snapshot.</param>
/// <param name="members">The members at that index, for the .snap file.</param>
/// <param name="done">Gets null, or the reason why the WAL was not replaced.</param>
internal sealed class LogRewrite(ulong applied, byte[] members, Action<string?> done)
{
    public LogSnapshot Snapshot { get; set; } = new(applied, Term: 0, ConfState: null);

    public byte[] Members => members;

    public LogEntry[] Entries { get; set; } = [];

    public bool IsCommitted { get; set; }

    public void Finish(string? failure) => done(failure);
}
