using Kv.Store;

namespace Kv.Node.Tests.Replication;

/// <summary>A token store stub that only counts DropAll calls.</summary>
internal sealed class NoTokens : ITokens
{
    public int DropAllCount { get; private set; }

    public void Add(string token, string userName)
    {
    }

    public void Drop(string userName)
    {
    }

    public void DropAll() => DropAllCount++;
}
