namespace Kv.Store;

/// <summary>The rules by which an entry is applied. They differ only for a repeated grant.</summary>
public enum EntryRules
{
    /// <summary>A member applies every entry as etcd does, because it cannot tell who has proposed the entry.</summary>
    Etcd,

    /// <summary>The rules of releases before 11.0.0, which a replay of their archives must repeat.</summary>
    Release10,
}
