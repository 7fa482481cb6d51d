using System.Collections.Concurrent;
using Kv.Grpc;

namespace Kv.Server.Usage;

/// <summary>Counts requests and response bytes by caller: the user, else the certificate's name, else the address.
/// Callers beyond the limit share a row, until an idle caller makes room. Thread-safe.</summary>
internal sealed class CallerUsage
{
    public const int CallersMax = 200;
    public const string Hidden = "(hidden)";

    private const int NameLengthMax = 128;

    private readonly ConcurrentDictionary<(string Kind, string Name), Row> _rows = new();
    private readonly Row _others = new("other", "");

    // The counts of removed rows by kind, without which the totals would fall.
    private readonly Dictionary<string, Row> _forgotten = [];
    private readonly Lock _lock = new();
    private volatile bool _isFull;

    public IEnumerable<Row> Rows =>
        _rows.Values.Append(_others).Where(each => each.Activity > 0)
            .OrderBy(each => each.Kind, StringComparer.Ordinal).ThenBy(each => each.Name, StringComparer.Ordinal);

    /// <summary>One row without a name for each kind of caller.</summary>
    public IEnumerable<Row> Totals()
    {
        Dictionary<string, Row> totals = [];
        lock (_lock)
        {
            foreach (Row row in Rows.Concat(_forgotten.Values))
                row.AddTo(totals);
        }

        return totals.Values;
    }

    public Row Of(GrpcCall call) => call.UserName is { Length: > 0 } user ? Of("user", user)
        : call.Client is { Certificate: { } name } ? Of("certificate", name)
        : Of("address", call.Client.Host);

    public Row Of(string kind, string name)
    {
        name = name.Length > NameLengthMax ? name[..NameLengthMax] : name;
        if (_rows.TryGetValue((kind, name), out Row? row) || _isFull)
            return row ?? _others;
        lock (_lock)
        {
            row = _isFull ? _others : _rows.GetOrAdd((kind, name), static key => new Row(key.Kind, key.Name));
            _isFull = _rows.Count >= CallersMax;
            return row;
        }
    }

    /// <summary>If the table is full, removes the callers that have been idle since the previous call of this method.
    /// </summary>
    public void ForgetIdle()
    {
        lock (_lock)
        {
            foreach (Row row in _rows.Values)
            {
                if (_isFull && row.Activity == row.ActivitySeen && _rows.TryRemove((row.Kind, row.Name), out _))
                    row.AddTo(_forgotten);
                row.ActivitySeen = row.Activity;
            }

            _isFull = _rows.Count >= CallersMax;
        }
    }

    internal sealed class Row(string kind, string name)
    {
        private long _requests;
        private long _responseBytes;

        public string Kind => kind;

        public string Name => name;

        public long Requests => Volatile.Read(ref _requests);

        public long ResponseBytes => Volatile.Read(ref _responseBytes);

        public long Activity => Requests + ResponseBytes;

        public long ActivitySeen { get; set; }

        public void CountRequest() => Interlocked.Increment(ref _requests);

        public void CountResponse(long bytes) => Interlocked.Add(ref _responseBytes, bytes);

        public void AddTo(Dictionary<string, Row> totals)
        {
            Row total = totals[kind] = totals.GetValueOrDefault(kind) ?? new Row(kind, Hidden);
            total._requests += Requests;
            total._responseBytes += ResponseBytes;
        }
    }
}
