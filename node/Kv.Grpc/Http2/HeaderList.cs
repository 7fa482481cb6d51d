using System.Collections;
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Kv.Grpc.Http2;

/// <summary>The headers or trailers of one request or response, in order. There are few, so a linear search is fastest.
/// A reused list does not allocate.</summary>
internal sealed class HeaderList : IHeaderDictionary
{
    private const string ContentLengthName = "content-length";

    private KeyValuePair<string, StringValues>[] _entries = new KeyValuePair<string, StringValues>[8];

    public int Count { get; private set; }

    public bool IsReadOnly => false;

    public ReadOnlySpan<KeyValuePair<string, StringValues>> Entries => _entries.AsSpan(0, Count);

    public ICollection<string> Keys => Array.ConvertAll(Entries.ToArray(), entry => entry.Key);

    public ICollection<StringValues> Values => Array.ConvertAll(Entries.ToArray(), entry => entry.Value);

    public long? ContentLength
    {
        get => long.TryParse(this[ContentLengthName], NumberStyles.None, CultureInfo.InvariantCulture, out long length)
            ? length
            : null;
        set => this[ContentLengthName] = value?.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Returns an empty value for a missing header. Setting an empty value removes the header.</summary>
    public StringValues this[string key]
    {
        get => IndexOf(key) is >= 0 and var at ? _entries[at].Value : StringValues.Empty;
        set
        {
            int at = IndexOf(key);
            if (value.Count == 0)
                RemoveAt(at);
            else if (at >= 0)
                _entries[at] = new(_entries[at].Key, value);
            else
                Append(key, value);
        }
    }

    /// <summary>Appends a value to a header, keeping its existing values.</summary>
    public void AddValue(string name, string value)
    {
        int at = IndexOf(name);
        if (at < 0)
            Append(name, value);
        else
            _entries[at] = new(_entries[at].Key, StringValues.Concat(_entries[at].Value, value));
    }

    public void Add(string key, StringValues value)
    {
        if (ContainsKey(key))
            throw new ArgumentException($"The header {key} already exists.", nameof(key));
        Append(key, value);
    }

    public bool ContainsKey(string key) => IndexOf(key) >= 0;

    public bool TryGetValue(string key, out StringValues value)
    {
        int at = IndexOf(key);
        value = at >= 0 ? _entries[at].Value : default;
        return at >= 0;
    }

    public bool Remove(string key) => RemoveAt(IndexOf(key));

    public void Clear()
    {
        Array.Clear(_entries, 0, Count);
        Count = 0;
    }

    void ICollection<KeyValuePair<string, StringValues>>.Add(KeyValuePair<string, StringValues> item) =>
        Add(item.Key, item.Value);

    bool ICollection<KeyValuePair<string, StringValues>>.Contains(KeyValuePair<string, StringValues> item) =>
        TryGetValue(item.Key, out StringValues value) && value == item.Value;

    bool ICollection<KeyValuePair<string, StringValues>>.Remove(KeyValuePair<string, StringValues> item) =>
        TryGetValue(item.Key, out StringValues value) && value == item.Value && Remove(item.Key);

    public void CopyTo(KeyValuePair<string, StringValues>[] array, int arrayIndex) =>
        Entries.CopyTo(array.AsSpan(arrayIndex));

    public IEnumerator<KeyValuePair<string, StringValues>> GetEnumerator() =>
        ((IEnumerable<KeyValuePair<string, StringValues>>)Entries.ToArray()).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private int IndexOf(string name)
    {
        for (int at = 0; at < Count; at++)
        {
            string own = _entries[at].Key;
            if (ReferenceEquals(own, name)
                || (own.Length == name.Length && own.Equals(name, StringComparison.OrdinalIgnoreCase)))
            {
                return at;
            }
        }

        return -1;
    }

    private void Append(string name, StringValues value)
    {
        if (Count == _entries.Length)
            Array.Resize(ref _entries, Count * 2);
        _entries[Count++] = new(name, value);
    }

    private bool RemoveAt(int index)
    {
        if (index < 0)
            return false;
        Count--;
        Array.Copy(_entries, index + 1, _entries, index, Count - index);
        _entries[Count] = default;
        return true;
    }
}
