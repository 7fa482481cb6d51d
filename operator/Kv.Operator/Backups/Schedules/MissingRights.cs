namespace Kv.Operator.Backups.Schedules;

/// <summary>The result of <c>snapshot check</c>. Each field names the permission that the operation lacks, and is null
/// if the operation is allowed.</summary>
internal sealed record MissingRights(string? List, string? Write, string? Read, string? Delete);
