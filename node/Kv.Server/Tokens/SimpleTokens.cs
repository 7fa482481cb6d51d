using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using Kv.Store;

namespace Kv.Server.Tokens;

/// <summary>Tokens compatible with etcd's <c>--auth-token=simple</c>: 16 random letters, a dot, and the log index just
/// before the entry that issued the token. Each member keeps them in memory with a sliding expiry. A restart loses
/// them, and clients then log in again.</summary>
/// <param name="countMax">At this many tokens, a login drops those that have been unused longest.</param>
internal sealed class SimpleTokens(TimeProvider time, TimeSpan lifetime, int countMax = SimpleTokens.CountMax)
    : IUserTokens
{
    // About 20 MB. With the default lifetime, reaching it takes over 300 logins a second.
    private const int CountMax = 100_000;

    // Dropping tokens sorts all of them, so it drops this fraction at once.
    private const int DroppedPart = 10;

    private const int Letters = 16;
    private const string Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

    // Removing expired tokens scans all tokens, so it happens at most this many times per token lifetime.
    private const int SweepsPerLifetime = 8;

    // The last-use time is updated at most this many times per lifetime. Updating it on every use would cause cache
    // line contention.
    private const int UsesPerLifetime = 1000;

    private readonly TimeSpan _useInterval = lifetime / UsesPerLifetime;

    private readonly ConcurrentDictionary<string, Holder> _holders = new(StringComparer.Ordinal);

    // Used only by the apply lane, which is the only caller of Add.
    private long _sweptAt = time.GetTimestamp();

    /// <summary>The number of stored tokens, including expired ones that have not been removed yet.</summary>
    public int Count => _holders.Count;

    /// <summary>The random part of a new token. The index is appended when the entry is applied.</summary>
    public static string NewPrefix() => RandomNumberGenerator.GetString(Alphabet, Letters);

    public void Add(string token, string userName)
    {
        if (time.GetElapsedTime(_sweptAt) > lifetime / SweepsPerLifetime)
            RemoveExpired();
        if (_holders.Count >= countMax)
            DropLeastRecentlyUsed();
        _holders[token] = new Holder(userName, time.GetTimestamp());
    }

    public TokenRefusal Find(string token, AuthStore auth, out Caller caller)
    {
        caller = default;
        ulong revision = auth.Revision; // read first, so that a concurrent change is detected
        if (Find(token) is not { } userName)
            return TokenRefusal.UnknownOrExpired;
        caller = new Caller(userName, revision);
        return TokenRefusal.None;
    }

    /// <summary>Returns the token's user, or null if the token is unknown or expired.</summary>
    public string? Find(string token)
    {
        if (!_holders.TryGetValue(token, out Holder? holder))
            return null;
        TimeSpan unused = Unused(holder);
        if (unused > lifetime)
            return null;
        if (unused > _useInterval)
            holder.Use(time.GetTimestamp());
        return holder.UserName;
    }

    public ulong EntryOf(string token)
    {
        ReadOnlySpan<char> text = token;
        int dot = text.LastIndexOf('.');
        bool isIndex = ulong.TryParse(
            text[(dot + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out ulong index);
        return dot > 0 && isIndex && index < ulong.MaxValue ? index + 1 : 0;
    }

    public string? Sign(string userName, ulong authRevision) => null;

    /// <summary>Revokes all tokens of a user who was deleted or whose password changed.</summary>
    public void Drop(string userName)
    {
        foreach ((string token, Holder holder) in _holders)
        {
            if (holder.UserName == userName)
                _holders.TryRemove(token, out _);
        }
    }

    public void DropAll() => _holders.Clear();

    private void RemoveExpired()
    {
        _sweptAt = time.GetTimestamp();
        foreach ((string token, Holder holder) in _holders)
        {
            if (Unused(holder) > lifetime)
                _holders.TryRemove(token, out _);
        }
    }

    private void DropLeastRecentlyUsed()
    {
        var oldest = _holders.ToArray().OrderBy(pair => pair.Value.LastUse);
        foreach ((string token, _) in oldest.Take((countMax / DroppedPart) + 1))
            _holders.TryRemove(token, out _);
    }

    private TimeSpan Unused(Holder holder) => time.GetElapsedTime(holder.LastUse);

    private sealed class Holder(string userName, long lastUse)
    {
        private long _lastUse = lastUse;

        public string UserName => userName;

        public long LastUse => Volatile.Read(ref _lastUse);

        public void Use(long at) => Volatile.Write(ref _lastUse, at);
    }
}
