namespace Kv.Store;

/// <summary>Rows in revision order, in the format of <see cref="RowPacking"/>.</summary>
internal interface IPackedRows
{
    IEnumerable<RowSummary> Read();
}
