using System.Net;

namespace Kv.Grpc;

/// <summary>Remembers which addresses use TLS and which use plain text, on a port that accepts both. Thread-safe.
/// </summary>
public sealed class PortUsers(TimeProvider time)
{
    /// <summary>At this limit, a new address replaces the one that disconnected longest ago. If all are still
    /// connected, it is recorded as <see cref="IPAddress.None"/>.</summary>
    public const int AddressesMax = 1024;

    private readonly Lock _lock = new();
    private readonly Dictionary<(IPAddress Address, bool HasTls), (int Open, long LeftAt)> _users = [];

    /// <summary>Records a connection.</summary>
    /// <returns>The action to call when it closes.</returns>
    public Action Enter(IPAddress address, bool hasTls)
    {
        (IPAddress, bool) user = (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address, hasTls);
        lock (_lock)
        {
            if (!_users.ContainsKey(user) && _users.Count >= AddressesMax && !TryForgetOne())
                user = (IPAddress.None, hasTls);
            Count(user, 1);
        }

        return () =>
        {
            lock (_lock)
                Count(user, -1);
        };
    }

    /// <summary>The most recent TLS or plain-text clients, each with the time since its last connection closed; zero if
    /// it is still connected.</summary>
    public IReadOnlyList<(IPAddress Address, TimeSpan Absence)> Recent(bool hasTls, int countMax)
    {
        lock (_lock)
        {
            return
            [
                .. _users.Where(each => each.Key.HasTls == hasTls)
                    .Select(each => (
                        each.Key.Address,
                        Absence: each.Value.Open > 0 ? TimeSpan.Zero : time.GetElapsedTime(each.Value.LeftAt)))
                    .OrderBy(each => each.Absence).Take(countMax),
            ];
        }
    }

    private void Count((IPAddress, bool) user, int change) =>
        _users[user] = (_users.GetValueOrDefault(user).Open + change, time.GetTimestamp());

    private bool TryForgetOne() =>
        _users.Where(each => each.Value.Open == 0).OrderBy(each => each.Value.LeftAt).Take(1).ToArray() is [var oldest]
        && _users.Remove(oldest.Key);
}
