namespace Kv.Store;

/// <summary>What a permission allows on its keys. A permission of an unknown type allows nothing.</summary>
[Flags]
public enum KeyRights
{
    None = 0,
    Read = 1,
    Write = 2,
}
