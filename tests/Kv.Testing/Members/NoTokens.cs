using Kv.Store;

namespace Kv.Testing.Members;

/// <summary>A token store stub for members that have no logins.</summary>
public sealed class NoTokens : ITokens
{
    public void Add(string token, string userName)
    {
    }

    public void Drop(string userName)
    {
    }

    public void DropAll()
    {
    }
}
