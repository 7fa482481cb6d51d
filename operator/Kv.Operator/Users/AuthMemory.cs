using System.Collections.Concurrent;
using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Users;

/// <summary>What the operator has checked in one cluster since another client last changed its users. Losing it only
/// causes another check.</summary>
internal sealed class AuthMemory
{
    private readonly ConcurrentDictionary<string, CheckedUser> _users = new();

    /// <summary>The state of the cluster's users for which all else here holds.</summary>
    public (string? Cluster, ulong Revision, bool IsEnabled) State { get; set; }

    public OwnUsers? Own { get; set; }

    /// <summary>The names of the KvUsers when the cluster last had no other users of the operator.</summary>
    public HashSet<string>? Swept { get; set; }

    public CheckedUser? Of(V1KvUser user) => _users.GetValueOrDefault(user.Uid());

    public void Note(V1KvUser user, CheckedUser check) => _users[user.Uid()] = check;

    public void KeepOnly(IEnumerable<string> uids)
    {
        foreach (string gone in _users.Keys.Except(uids))
            _users.TryRemove(gone, out _);
    }
}

/// <param name="Input">Stands for everything outside etcd and the Secret that the check depended on.</param>
/// <param name="Password">Empty for a user without one; null if the user is not ready.</param>
internal sealed record CheckedUser(string Input, string? Password, DateTimeOffset At);
