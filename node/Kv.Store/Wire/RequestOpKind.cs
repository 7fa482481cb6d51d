namespace Kv.Store;

/// <summary>The type of a <c>RequestOp</c>. The values are its protobuf field numbers.</summary>
public enum RequestOpKind
{
    None = 0,
    Range = 1,
    Put = 2,
    DeleteRange = 3,
    Txn = 4,
}
